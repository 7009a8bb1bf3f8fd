import { isDeepStrictEqual } from 'node:util';
import { SETTINGS_CONFIG_MAP } from '../../../charts-ts/recorded-settings.ts';
import type { Settings } from '../../../common/config/settings.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { describeOperation } from '../../maintenance/record.ts';
import { deleteObject, replaceFields, writeInventory } from './apply.ts';
import type { Change, DryRun } from './dry-run.ts';
import { inventoryIn, type Live } from './live.ts';
import { checkMysql, type Prober } from './mysql-check.ts';
import { keyOf } from './objects.ts';
import { ADOPT_REMEDY, awaitedOperation, plan } from './plan.ts';
import { refused, waiting, type Obstacle } from './resource.ts';

export interface Dependencies {
  readonly kube: Kube;
  /** The controller's release. */
  readonly version: string;
  readonly dryRun: DryRun;
  readonly probe: Prober;
  readonly log: (text: string) => void;
}

const SHOWN_PATHS = 3;

const describeChange = ({ object, live, paths }: Change): string =>
  `${keyOf(object)}: ${live === undefined ? 'new' : paths.slice(0, SHOWN_PATHS).join(', ') || 'field ownership'}`;

/** The plan has compared the recorded settings, whose text can differ in the order of keys. */
const altersInstallation = ({ object, live, paths }: Change): boolean =>
  object.metadata.name !== SETTINGS_CONFIG_MAP && (live === undefined || paths.length > 0);

/**
 * Brings the live objects in line with the settings. Changes nothing unless every check passes, and
 * is safe to interrupt.
 * @returns undefined if `live` already matched the settings
 * @throws ApiError if an object has changed since it was read, or the API server is unavailable
 */
export async function reconcile(
  settings: Settings,
  live: Live,
  { kube, version, dryRun, probe, log }: Dependencies,
): Promise<Obstacle | undefined> {
  const planned = plan(settings, live, version);
  if (planned.kind !== 'plan') return planned;
  const { objects, obsolete, isAdoption } = planned;

  const unchecked = checkMysql(objects, live, probe);
  if (unchecked !== undefined) return unchecked;

  const trial = await dryRun.of(planned, live);
  if (trial.kind !== 'accepted') return trial;
  const { changes } = trial;

  const differences = isAdoption ? changes.filter(altersInstallation).map(describeChange) : [];
  if (differences.length > 0)
    return refused('AdoptionRefused', [
      `The spec would change ${differences.join('; ')}`,
      ADOPT_REMEDY,
    ]);

  const [recorded, inventory] = [inventoryIn(live), { version, keys: objects.map(keyOf) }];
  if (changes.length === 0 && isDeepStrictEqual(recorded, inventory)) return undefined;

  const operation = awaitedOperation(live);
  if (operation !== undefined) return waiting('AwaitingOperation', describeOperation(operation));

  // New objects are recorded before they exist, so that none is ever missing from the inventory. An
  // adoption is recorded last, so that an interrupted one is checked again.
  const keys = [...new Set([...inventory.keys, ...obsolete.map(keyOf)])];
  if (!isAdoption) await writeInventory(kube, { version, keys });
  for (const change of changes) {
    log(`applying ${describeChange(change)}`);
    await replaceFields(kube, change.object, change.live);
  }
  for (const object of obsolete) {
    log(`deleting ${keyOf(object)}`);
    await deleteObject(kube, object);
  }
  await writeInventory(kube, inventory);
  return waiting('RollingOut', 'Waiting for the applied changes to roll out');
}
