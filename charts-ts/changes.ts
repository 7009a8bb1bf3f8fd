import type { V1StatefulSet } from '@kubernetes/client-node';
import { ConfigError } from '../common/config/environment.ts';
import { mebibytes } from '../common/config/quantity.ts';
import type { Settings } from '../common/config/settings.ts';
import { SECRET, WORKLOADS } from '../common/deployment/kubernetes.ts';
import { shardNamespace } from '../common/deployment/shard-names.ts';
import { hasOlderPods, rollingUpgradeRefusal } from '../common/upgrades/older-pods.ts';
import type { Manifest } from './objects.ts';
import { manifestsOf } from './synth.ts';

/* Compares new settings with earlier manifests, or with the objects of a running installation. */

const setsIn = (manifests: readonly unknown[]): readonly V1StatefulSet[] =>
  (manifests as readonly (V1StatefulSet | null)[])
    .filter((one) => one?.kind === 'StatefulSet')
    .map((one) => one as V1StatefulSet);

/**
 * Refuses an unsupported rolling upgrade, changes to immutable fields, and a lower `mysql.shards`.
 * @param directory where `before` was read; undefined for the running installation
 */
export function refuseChanges(
  before: readonly unknown[],
  settings: Settings,
  directory: string | undefined,
): void {
  refuseRollingUpgrade(before, settings, directory);
  const origin =
    directory === undefined ? 'the installation was created' : `${directory} was generated`;
  const orDelete =
    directory === undefined
      ? ''
      : ', or delete that directory if it was never applied or its installation was removed';
  const forbidden = forbiddenChanges(before, Object.values(manifestsOf(settings)).flat());
  if (forbidden.length > 0)
    throw new ConfigError([
      ...forbidden,
      `${origin} with the old values: keep those${orDelete}. To expand a volume, keep storage.size and set storage.growTo`,
    ]);
  const { shards } = settings.mysql;
  const dropped = shardNamespace(settings.namespace, shards);
  if ((before as readonly (Manifest | null)[]).some((one) => one?.metadata?.namespace === dropped))
    throw new ConfigError([
      `mysql.shards: ${origin} with more than ${shards}, and shards cannot be removed, because rows are never moved. Keep the old value${orDelete}`,
    ]);
}

function refuseRollingUpgrade(
  before: readonly unknown[],
  { namespace }: Settings,
  directory: string | undefined,
): void {
  if (!hasOlderPods(setsIn(before).flatMap(({ spec }) => spec?.template ?? []))) return;
  const synth =
    directory === undefined ? 'run synth without --live' : `delete ${directory}, run synth again`;
  const problems = [
    rollingUpgradeRefusal(
      `run npx holdfast uninstall -n ${namespace}, ${synth}, and apply the manifests.`,
    ),
  ];
  if ((before as readonly (Manifest | null)[]).some((one) => one?.kind === 'Secret'))
    problems.push(
      `The Secret ${SECRET.name} in ${namespace} is no longer in the manifests, and must not be ` +
        'deleted. If you apply with pruning (kubectl --prune, Flux, Argo CD), protect it first.',
    );
  throw new ConfigError(problems);
}

export function movedWarnings(previous: readonly unknown[], namespace: string): readonly string[] {
  const old = (previous as readonly (Manifest | null)[]).find(
    (one) => one?.metadata?.name === WORKLOADS.operator,
  )?.metadata?.namespace;
  if (old === undefined || old === namespace) return [];
  return [
    `The namespace changed from ${old} to ${namespace}, so these manifests are for a separate installation. ` +
      `No data moves, and an apply with pruning removes the installation in ${old}.`,
  ];
}

/**
 * Reads a StatefulSet's volume size and storage class, which are immutable in Kubernetes. The keys
 * of the result are the names of the corresponding settings.
 */
const fixedIn = ({ spec }: V1StatefulSet): Readonly<Record<string, string>> => {
  const claim = spec?.volumeClaimTemplates?.[0]?.spec;
  return {
    'storage.size': claim?.resources?.requests?.['storage'] ?? '',
    'storage.class': claim?.storageClassName ?? '',
  };
};

/**
 * Finds changes to immutable fields, which would make `kubectl apply` fail halfway.
 * @returns one message for each such change
 */
export function forbiddenChanges(
  before: readonly unknown[],
  after: readonly unknown[],
): readonly string[] {
  return setsIn(after).flatMap((now) => {
    const { name, namespace } = now.metadata ?? {};
    const old = setsIn(before).find(
      ({ metadata }) => metadata?.name === name && metadata?.namespace === namespace,
    );
    if (old === undefined) return [];
    const were = fixedIn(old);
    const are = fixedIn(now);
    const [oldSize = '', newSize = ''] = [were['storage.size'], are['storage.size']];
    if ((oldSize === '') !== (newSize === ''))
      return [
        `create.redisClaims: the claims of a StatefulSet are immutable, so this cannot change to ${newSize !== ''}`,
      ];
    return Object.keys(are)
      .filter((key) => were[key] !== are[key])
      // The API server stores 2048Mi as 2Gi.
      .filter((key) => key !== 'storage.size' || mebibytes(oldSize) !== mebibytes(newSize))
      .map(
        (key) =>
          `${name === WORKLOADS.reader ? 'readers' : name}.${key}: this StatefulSet field is immutable, and cannot change from "${were[key]}" to "${are[key]}"`,
      );
  });
}
