import { Problem } from '../../common/errors/problem.ts';
import { compareSeries, seriesOf } from '../../common/mysql/series.ts';
import { findIncompatible } from '../../common/sql/incompatible.ts';
import { EXIT, print, UsageError, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { rootOn } from '../../data/import/cluster.ts';
import type { Upgrade } from '../../platform/maintenance/installation.ts';
import type { OperationRecord, RecordStore } from '../../platform/maintenance/record.ts';
import { refusal, requestOperation } from '../../platform/maintenance/request.ts';
import {
  check,
  QUERIES_MS,
  refuse,
  type Checked,
  type Checking,
} from '../../platform/maintenance/upgrade/check.ts';
import {
  NOTHING_TO_UNDO,
  whyIrreversible,
  type RollbackRequest,
} from '../../platform/maintenance/upgrade/next-rollback.ts';
import { RESUME, type UpgradeRequest } from '../../platform/maintenance/upgrade/next.ts';
import { platformAt, stackAt } from './running-stack.ts';

interface Options extends Where {
  readonly to?: string;
  readonly check?: boolean;
  readonly replicasOnly?: boolean;
  readonly rollback?: boolean;
  readonly yes?: boolean;
}

/** The shard that the command acts on. */
interface Upgrading extends Checking {
  readonly shard: number;
  readonly store: RecordStore;
  /** Whether the built-in backups are failing. They must not prevent an upgrade. */
  readonly skipsBackups: boolean;
}

/**
 * `holdfast upgrade-mysql`: checks, starts, resumes or rolls back the MySQL upgrade of one shard.
 */
export async function upgradeMysql(options: Options): Promise<number> {
  if (options.to?.trim() === '') throw new UsageError('--to needs a directory or an image.');
  const upgrading = await upgradingAt(options);
  const pending = await pendingAt(upgrading, options);
  if (options.rollback === true) return await undo(upgrading, pending, options);
  if (pending !== undefined) return await resume(upgrading, pending, options);
  const checked = await check(upgrading);
  if (checked === undefined)
    print('The members already run that MySQL series. Nothing was changed.');
  if (checked === undefined || options.check === true) return EXIT.ok;
  print(announcement(checked, upgrading));
  if (!(await confirmed(options, 'This restarts every member.'))) return EXIT.failed;
  return await upgrade(upgrading, checked, options);
}

async function upgradingAt(options: Options): Promise<Upgrading> {
  const progress = plainProgress(print);
  const stack = await stackAt(options);
  const { root, shard } = await platformAt(options).locate();
  const { builtInBackups = false, backup } = await stack.status();
  return {
    progress,
    shard,
    skipsBackups: builtInBackups && backup?.problem !== null,
    store: await platformAt(root).record(),
    observe: stack.status,
    inspect: () => platformAt(options).inspectRelease(options.to, progress),
    async incompatible() {
      const cluster = await stack.cluster();
      try {
        const primary = await cluster.primary();
        if (primary === undefined) return ['There is no primary. Check npx holdfast status.'];
        return await findIncompatible(rootOn(primary, AbortSignal.timeout(QUERIES_MS)));
      } finally {
        cluster.close();
      }
    },
  };
}

const concerns = ({ request }: OperationRecord, shard: number): boolean =>
  ['upgrade', 'rollback'].includes(request.kind) && (request as UpgradeRequest).shard === shard;

/**
 * Returns the shard's unfinished MySQL upgrade, if any. The command calls this function before it
 * runs pre-upgrade checks or asks for confirmation.
 * @throws Problem if an unrelated maintenance operation is in progress
 */
async function pendingAt(
  { store, shard }: Upgrading,
  options: Options,
): Promise<Upgrade | undefined> {
  const { value: record } = await store.read();
  const pending = await platformAt(options).pendingUpgrade();
  if (record?.outcome !== null || options.check === true) return pending;
  if (!concerns(record, shard)) throw refusal(record);
  // No upgrade state is stored until the pre-upgrade backups finish, so fall back to the running
  // operation's request.
  const request = record.request as UpgradeRequest | RollbackRequest;
  return pending ?? (request.kind === 'upgrade' ? { ...request, assigned: [] } : undefined);
}

/**
 * Submits an upgrade or rollback request, and waits for the result. The request replaces any
 * running upgrade or rollback of the same shard, which is how an upgrade is stopped or undone.
 */
async function submit(
  { store }: Upgrading,
  request: UpgradeRequest | RollbackRequest,
): Promise<number> {
  const replaces = (running: OperationRecord): boolean => concerns(running, request.shard);
  print(await requestOperation(store, request, { report: print, replaces }));
  return EXIT.ok;
}

function upgrade(
  upgrading: Upgrading,
  { from, to }: Checked | Upgrade,
  { replicasOnly }: Options,
): Promise<number> {
  const until = replicasOnly === true ? 'switchover' : 'end';
  const { shard, skipsBackups } = upgrading;
  return submit(upgrading, { kind: 'upgrade', shard, from, to, until, skipsBackups });
}

const announcement = ({ from, to, hasBackups }: Checked, { skipsBackups }: Upgrading): string =>
  [
    hasBackups && !skipsBackups
      ? 'A verified backup is taken first.'
      : `BACKUPS ARE ${hasBackups ? 'FAILING' : 'OFF'}, so none is taken. Make sure that you have a dump.`,
    'The replicas are upgraded one at a time, then one of them is promoted.',
    `That switchover is the point of no return: until then, --rollback returns to MySQL ${seriesOf(from)}.`,
    'The upgrade continues if you interrupt this command.',
    `Your applications' own queries are not checked against MySQL ${seriesOf(to.version)}.`,
  ].join('\n');

async function confirmed({ yes }: Options, consequence: string): Promise<boolean> {
  if (yes === true || (await isConfirmed(consequence))) return true;
  print('Canceled. Nothing was changed.');
  return false;
}

async function resume(upgrading: Upgrading, pending: Upgrade, options: Options): Promise<number> {
  const { from, to } = pending;
  const what = `An upgrade from MySQL ${from} to ${to.version} (${to.name}) is in progress`;
  const other = options.to === undefined ? to : await upgrading.inspect();
  if (other.name !== to.name) {
    const code =
      compareSeries(other.version, to.version) < 0 ? 'UNSUPPORTED_VERSION' : 'UPGRADE_BLOCKED';
    throw new Problem(`${what}. Omit --to to continue it, or undo it with --rollback.`, { code });
  }
  if (options.check === true) {
    refuse(await upgrading.incompatible());
    print(`${what}. ${RESUME}.`);
    return EXIT.ok;
  }
  print(`${what}.`);
  const replicasOnly = options.replicasOnly === true;
  if (!replicasOnly && !(await confirmed(options, 'Its switchover cannot be undone.')))
    return EXIT.failed;
  return await upgrade(upgrading, pending, options);
}

async function undo(
  upgrading: Upgrading,
  pending: Upgrade | undefined,
  options: Options,
): Promise<number> {
  if (pending === undefined) throw new Problem(NOTHING_TO_UNDO, { code: 'OPERATION_REFUSED' });
  const irreversible = whyIrreversible((await upgrading.observe()).operator, pending);
  if (irreversible !== undefined) throw new Problem(irreversible, { code: 'UNSUPPORTED_VERSION' });
  if (!(await confirmed(options, 'This re-seeds every upgraded replica.'))) return EXIT.failed;
  return await submit(upgrading, { kind: 'rollback', shard: upgrading.shard, from: pending.from });
}
