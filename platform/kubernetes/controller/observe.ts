import { KINDS, type Kind } from '../../../common/deployment/custom-resource.ts';
import { HISTORY_CONFIG_MAP, labelSelector } from '../../../common/deployment/kubernetes.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing, type Kube } from '../../../common/kubernetes-client/client.ts';
import {
  collectionPath,
  type Claim,
  type List,
  type Pod,
} from '../../../common/kubernetes-client/resources.ts';
import { isOverdue } from '../installation/observe.ts';
import { isOver } from '../objects.ts';
import { installedShards, namespacesOf, type Live } from './live.ts';
import { keyOf, type LiveObject } from './objects.ts';
import type { Collection } from './watch.ts';

const FORBIDDEN = 403;

const OURS = { labelSelector: labelSelector() };
/** Includes objects without holdfast's label, so that the plan can refuse to overwrite them. */
const ALL_BUT_HISTORY = { fieldSelector: `metadata.name!=${HISTORY_CONFIG_MAP.name}` };

async function observeNamespace(kube: Kube): Promise<Live> {
  const collections: Collection[] = [];
  async function list<T>(path: string, query: Collection['query']): Promise<readonly T[]> {
    const { metadata, items } = await kube.call<List<T>>({ verb: 'get', path }, { query });
    collections.push({ path, query, resourceVersion: metadata.resourceVersion });
    return items;
  }
  const objects = new Map<string, LiveObject>();
  for (const kind of Object.keys(KINDS) as Kind[]) {
    const path = collectionPath(KINDS[kind], kube.namespace);
    // The kinds of the Prometheus Operator may not be installed.
    const items = await list<LiveObject>(path, ALL_BUT_HISTORY).catch(ignoreMissing);
    // The items of a list have no kind.
    for (const item of items ?? []) objects.set(keyOf(Object.assign(item, { kind })), item);
  }
  const claims = await list<Claim>(kube.paths.claims(), OURS);
  const listed = await list<Pod>(kube.paths.pods(), OURS);
  const pods = listed.filter((pod) => !isOver(pod) && !isOverdue(pod));
  return { namespace: kube.namespace, objects, claims, pods, forbidden: [], collections };
}

/**
 * Reads the namespaces of all installed shards.
 * @param shards the least number of shards to read
 */
export async function observe(kube: Kube, shards: number): Promise<Live> {
  const first = await observeNamespace(kube);
  const all = [first];
  const forbidden: string[] = [];
  const count = Math.max(shards, installedShards(first));
  for (const namespace of namespacesOf(kube.namespace, count).slice(1)) {
    try {
      all.push(await observeNamespace(kube.in(namespace)));
    } catch (error) {
      if (!hasStatus(error, FORBIDDEN)) throw error;
      forbidden.push(namespace);
    }
  }
  return {
    namespace: kube.namespace,
    objects: new Map(all.flatMap(({ objects }) => Array.from(objects))),
    claims: all.flatMap(({ claims }) => claims),
    pods: all.flatMap(({ pods }) => pods),
    forbidden,
    collections: all.flatMap(({ collections }) => collections),
  };
}
