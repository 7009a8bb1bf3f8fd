import { isDeepStrictEqual } from 'node:util';
import type { V1Container, V1Deployment } from '@kubernetes/client-node';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import {
  SHARD_OF_LABEL,
  furtherShards,
  shardNamespace,
} from '../../common/deployment/shard-names.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { run, type RunError } from '../../common/system/run.ts';
import { checkGrowth } from '../maintenance/shards/next.ts';
import { installedSettings } from './installed-settings.ts';
import { installedShards } from './shard-count.ts';

const APPLY_MS = 600_000;

type Manifest = Pick<V1Deployment, 'kind' | 'metadata' | 'spec'>;

/**
 * Creates the Kubernetes objects of new shards, and updates the Deployments that connect to the
 * shards. Runs in the CLI, because the maintenance reconciler cannot create the shards' namespaces.
 * The Deployments' old pods keep serving while their new pods wait for the shards' Secrets.
 * @throws Problem
 */
export async function applyShards(
  kube: Kube,
  count: number,
  report: (step: string) => void,
): Promise<void> {
  const installed = await installedShards(kube);
  checkGrowth(count, installed);
  if (count === 1) return;
  const settings = await installedSettings(kube, count, 'add shards');
  const wanted = manifestsOf(settings);
  const single = manifestsOf({ ...settings, mysql: { ...settings.mysql, shards: 1 } });
  for (const shard of furtherShards(count).filter((one) => one >= installed)) {
    report(`creating shard ${shard} in the namespace ${shardNamespace(kube.namespace, shard)}`);
    const files = Object.entries(wanted).filter(([file]) => file.endsWith(`-shard-${shard}.yaml`));
    await create(files.flatMap(([, objects]) => objects));
  }
  for (const name of [WORKLOADS.maintenance, WORKLOADS.operator, WORKLOADS.web]) {
    const [before, after] = [single, wanted].map((files) => workloadIn(files, name));
    if (before === undefined || after === undefined) continue;
    await kube.patch('deployments', name, additionsTo(before, after), {
      patchType: 'strategic-merge',
    });
  }
}

/**
 * Creates Kubernetes objects with server-side apply. Unlike objects from a client-side apply, these
 * objects survive a later `kubectl apply --prune` of manifests that omit them. Runs kubectl instead
 * of calling the API, so that the field manager is the same as in the user's next apply.
 */
async function create(items: readonly unknown[]): Promise<void> {
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  const signal = AbortSignal.timeout(APPLY_MS);
  await run(['kubectl', 'apply', '--server-side', '-f', '-'], { input, signal }).catch(
    (cause: RunError) => {
      const text = `Creating the shard failed: ${cause.output || cause.message}\nFix the cause, then run the command again.`;
      throw new Problem(text, { code: 'KUBECTL_FAILED', cause });
    },
  );
}

const workloadIn = (files: ReturnType<typeof manifestsOf>, name: string): Manifest | undefined =>
  (Object.values(files).flat() as readonly Manifest[]).find(
    ({ spec, metadata }) =>
      metadata?.name === name && spec?.template && !metadata.labels?.[SHARD_OF_LABEL],
  );

/** A patch with only the changed fields and environment variables of a container. */
function changesOf(before: V1Container | undefined, after: V1Container): readonly object[] {
  if (before === undefined) return [after];
  const isNew = ([key, value]: [string, unknown]): boolean =>
    !isDeepStrictEqual(value, before[key as keyof V1Container]);
  const changed = Object.entries(after).filter(isNew);
  if (changed.length === 0) return [];
  const env = after.env?.filter((one) => !before.env?.some((old) => isDeepStrictEqual(old, one)));
  return [{ name: after.name, ...Object.fromEntries(changed), env: env ?? [] }];
}

/**
 * Builds a strategic merge patch with only the container fields that differ between `before` and
 * `after`. The patch thus preserves a user's manual edits to other fields.
 */
function additionsTo(before: Manifest, after: Manifest): object {
  const lists = (['containers', 'initContainers'] as const).flatMap((key) => {
    const [were = [], are = []] = [before, after].map(({ spec }) => spec?.template.spec?.[key]);
    const old = new Map(were.map((one) => [one.name, one]));
    const changed = are.flatMap((one) => changesOf(old.get(one.name), one));
    // Without an explicit order, a new container would come first and become the default for
    // kubectl exec.
    const order = are.map(({ name }) => ({ name }));
    return changed.length === 0
      ? []
      : [
          [key, changed],
          [`$setElementOrder/${key}`, order],
        ];
  });
  return { spec: { template: { spec: Object.fromEntries(lists) as object } } };
}
