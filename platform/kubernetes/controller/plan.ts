import { isDeepStrictEqual } from 'node:util';
import { forbiddenChanges } from '../../../charts-ts/changes.ts';
import { recordedSettings, SETTINGS_CONFIG_MAP } from '../../../charts-ts/recorded-settings.ts';
import { DEFAULTS, type Settings } from '../../../common/config/settings.ts';
import { ANNOTATIONS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { hasOlderPods, rollingUpgradeRefusal } from '../../../common/upgrades/older-pods.ts';
import { isStalled, type OperationRecord } from '../../maintenance/record.ts';
import {
  configMapIn,
  installedShards,
  inventoryIn,
  operationIn,
  readyPods,
  recordedIn,
  type Live,
} from './live.ts';
import { isOurs, isWorkload, keyOf, type LiveObject, type Rendered } from './objects.ts';
import { render } from './render.ts';
import { refused, type Obstacle } from './resource.ts';
import { newExpansions, shrunkVolumes, withLiveSizes, type Expansion } from './volumes.ts';

/** What one pass of the controller is to bring about. */
export interface Plan {
  readonly kind: 'plan';
  /** The objects in the order in which they are applied. */
  readonly objects: readonly Rendered[];
  /** The objects of the inventory that are no longer rendered. */
  readonly obsolete: readonly LiveObject[];
  readonly expansions: readonly Expansion[];
  /** Whether the workloads exist, but no controller has applied them. */
  readonly isAdoption: boolean;
}

export const ADOPT_REMEDY =
  'This namespace has an installation that no controller manages. To adopt it, apply the manifests of this release, and use the values that holdfast adopt prints';

/** Commands change these without updating the recorded settings. The dry run compares them. */
const UNRECORDED = new Set(['images.mysql', 'images.holdfast', 'mysql.shards']);

function* adoptionProblems(settings: Settings, live: Live, version: string): Generator<string> {
  const installed = configMapIn(live, SETTINGS_CONFIG_MAP)?.['version'] ?? 'an earlier release';
  if (installed !== version) {
    yield `The manifests are of ${installed}, and the controller is ${version}`;
    return;
  }
  const { settings: json } = recordedSettings(settings)['data'] as { settings: string };
  const [wanted, recorded] = [JSON.parse(json) as Record<string, unknown>, recordedIn(live)];
  for (const path of Object.keys({ ...wanted, ...recorded }))
    if (!UNRECORDED.has(path) && !isDeepStrictEqual(wanted[path], recorded[path]))
      yield `${path}: differs from the running installation`;
}

function* shardProblems({ mysql }: Settings, live: Live): Generator<string> {
  const installed = installedShards(live);
  if (mysql.shards < installed)
    yield `mysql.shards: shards cannot be removed, because rows are never moved. Set it to ${installed}`;
  for (const namespace of live.forbidden)
    yield `mysql.shards: the controller has no Role in the namespace ${namespace}. Set the count in the chart's values, which supply it`;
}

/** Until the cluster has had data, a wrong value can still be corrected. */
function* fixedByData({ cluster, mysql }: Settings, live: Live): Generator<string> {
  const hasData = live.claims.some(
    ({ metadata }) => metadata.annotations?.[ANNOTATIONS.initialized] !== undefined,
  );
  if (!hasData || configMapIn(live, SETTINGS_CONFIG_MAP) === undefined) return;
  const recorded = recordedIn(live);
  const nameCase = (options: unknown = {}): string =>
    (options as Record<string, string>)['lower_case_table_names'] ?? '0';
  for (const [path, was, is] of [
    ['cluster.domain', recorded['cluster.domain'] ?? DEFAULTS.cluster.domain, cluster.domain],
    ['cluster.assignsUserIds', recorded['cluster.assignsUserIds'] ?? false, cluster.assignsUserIds],
    [
      'mysql.config.lower_case_table_names',
      nameCase(recorded['mysql.config']),
      nameCase(mysql.config),
    ],
  ] as const) {
    if (was !== is)
      yield `${path}: cannot change once there is data. Set it to ${JSON.stringify(was)}`;
  }
}

const foreignObjects = (objects: readonly Rendered[], live: Live): readonly string[] =>
  objects
    .flatMap((object) => live.objects.get(keyOf(object)) ?? [])
    .filter((object) => !isOurs(object))
    .map((object) => `${keyOf(object)} is not holdfast's. Install into a dedicated namespace`);

/**
 * Decides what to apply and to delete. Pure.
 * @param version the controller's release
 */
export function plan(spec: Settings, live: Live, version: string): Plan | Obstacle {
  const inventory = inventoryIn(live);
  if (inventory && inventory.version.localeCompare(version, 'en', { numeric: true }) > 0) {
    return refused('Downgrade', [
      `The installation is of holdfast ${inventory.version}, and cannot return to ${version}. Upgrade the chart to ${inventory.version}`,
    ]);
  }
  if (hasOlderPods(live.pods)) {
    const where = `-n ${live.namespace}`;
    return refused('UpgradeRefused', [
      rollingUpgradeRefusal(
        `run helm uninstall RELEASE ${where}, npx holdfast uninstall ${where}, and helm install with the same values.`,
      ),
    ]);
  }
  const impossible = [
    ...shardProblems(spec, live),
    ...shrunkVolumes(spec, live),
    ...fixedByData(spec, live),
  ];
  if (impossible.length > 0) return refused('ForbiddenChange', impossible);

  const settings = withLiveSizes(spec, live);
  const objects = render(settings, live);
  const foreign = foreignObjects(objects, live);
  if (foreign.length > 0) return refused('NameConflict', foreign);

  const ours = [...live.objects.values()].filter(isOurs);
  const isAdoption = inventory === undefined && ours.some(isWorkload);
  const different = isAdoption ? [...adoptionProblems(settings, live, version)] : [];
  if (different.length > 0) return refused('AdoptionRefused', [...different, ADOPT_REMEDY]);

  const immutable = forbiddenChanges(ours, objects);
  const remedy = live.claims.some(({ status }) => status.phase === 'Bound')
    ? 'Keep the old value'
    : 'No claim is bound yet. To use the new value, delete that StatefulSet and its claims';
  if (immutable.length > 0) return refused('ForbiddenChange', [...immutable, remedy]);

  // A label does not prove that the controller has applied an object: holdfast's state has it too.
  const dropped = new Set(inventory?.keys).difference(new Set(objects.map(keyOf)));
  const obsolete = ours.filter((object) => dropped.has(keyOf(object)));
  return { kind: 'plan', objects, obsolete, expansions: newExpansions(settings, live), isAdoption };
}

/** The operation that changes wait for. A stalled or unattended one may need a change to go on. */
export function awaitedOperation(live: Live): OperationRecord | undefined {
  const operation = operationIn(live);
  if (operation === undefined || isStalled(operation)) return undefined;
  return readyPods(live, WORKLOADS.maintenance).length > 0 ? operation : undefined;
}
