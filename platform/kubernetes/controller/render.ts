import { manifestsOf } from '../../../charts-ts/synth.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { upgradeIn, type Members } from '../installation/releases.ts';
import { namespacesOf, statefulSetIn, type Live } from './live.ts';
import type { Rendered } from './objects.ts';

let last: { readonly key: string; readonly objects: readonly Rendered[] } | undefined;

/**
 * The manifests in file order, without what the chart supplies: the cluster-scoped objects, and the
 * Roles in the namespaces of applications. The last result is cached.
 */
function renderSettings(settings: Settings): readonly Rendered[] {
  const key = JSON.stringify(settings);
  if (last?.key === key) return last.objects;
  const namespaces = namespacesOf(settings.namespace, settings.mysql.shards);
  const all = Object.values(manifestsOf(settings)).flat() as readonly Rendered[];
  last = { key, objects: all.filter(({ metadata }) => namespaces.includes(metadata.namespace)) };
  return last.objects;
}

/** While `upgrade-mysql` is in progress in a shard, it alone changes the MySQL images there. */
function withUpgradedImage(object: Rendered, image: string, live: Live): Rendered {
  const { name, namespace } = object.metadata;
  const members = statefulSetIn(live, namespace, WORKLOADS.mysql);
  if (object.kind !== 'StatefulSet' || members === undefined || !upgradeIn(members)) return object;
  const { containers } = (statefulSetIn(live, namespace, name) ?? members).spec.template.spec ?? {};
  const copy = structuredClone(object);
  const pod = (copy as Rendered & Members).spec.template.spec;
  for (const container of [...(pod?.initContainers ?? []), ...(pod?.containers ?? [])])
    if (container.image === image) container.image = containers?.[0]?.image ?? image;
  return copy;
}

/** The objects that the controller applies. */
export const render = (settings: Settings, live: Live): readonly Rendered[] =>
  renderSettings(settings).map((object) => withUpgradedImage(object, settings.images.mysql, live));
