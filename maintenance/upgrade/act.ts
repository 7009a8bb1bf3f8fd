import { Problem } from '../../common/errors/problem.ts';
import { seriesOf } from '../../common/mysql/series.ts';
import { findIncompatible } from '../../common/sql/incompatible.ts';
import { primaryIn } from '../health.ts';
import type { Installation } from '../installation.ts';
import type { Context } from '../operation.ts';
import { switchOver } from '../switchover.ts';
import { QUERIES_MS, refuse } from './check.ts';
import type { RollbackAction, RollbackCheckpoint, RollbackRequest } from './next-rollback.ts';
import type { Checkpoint, UpgradeAction, UpgradeRequest } from './next.ts';

/** Backups are retried, because a member may fail while one is running. */
const BACKUP_ATTEMPTS = 5;

type Upgrading = Context<UpgradeRequest, Checkpoint>;

export async function act(action: UpgradeAction, context: Upgrading): Promise<void> {
  const { desired, report, save } = context;
  const installation = context.installation.shard(desired.shard);
  switch (action.kind) {
    case 'back up':
      return await backUp(installation, action.version, context);
    case 'begin':
      return await installation.releases.begin(desired.from, desired.to);
    case 'upgrade':
      return await installation.releases.upgrade(action.member);
    case 'move primary':
      return report(`switchover: ${await switchOver(installation, context, action.member)}`);
    case 'switch over':
      refuse(await findIncompatible((query) => jsonRows(installation, query)));
      report(
        `switchover: promoting a member with MySQL ${seriesOf(desired.to.version)}; this cannot be undone`,
      );
      // This empty save throws if a rollback request has replaced the upgrade during the checks,
      // which prevents the irreversible switchover.
      await save({});
      return report(`switchover: ${await switchOver(installation, context)}`);
    case 'finish':
      return await installation.releases.finish();
    default:
      return action satisfies never;
  }
}

const jsonRows = async (installation: Installation, query: string): Promise<readonly unknown[]> =>
  (await installation.sql(query, QUERIES_MS)).map((row): unknown => JSON.parse(row));

async function backUp(
  installation: Installation,
  version: string,
  { desired, checkpoint: { backedUp = [], failedBackups = 0 }, report, save, signal }: Upgrading,
): Promise<void> {
  try {
    report(`full backup: ${await installation.backUp()}`);
  } catch (cause) {
    signal.throwIfAborted();
    const { message } = cause as Error;
    if (failedBackups + 1 < BACKUP_ATTEMPTS) {
      report(`retrying: ${message}`);
      return await save({ failedBackups: failedBackups + 1 });
    }
    const afterward =
      `All members run MySQL ${seriesOf(version)}. ${installation.releases.followUp(desired.to)}\n` +
      `The first backup with the new series failed: ${message}\nRun npx holdfast backup.`;
    const text = version === desired.from ? message : afterward;
    throw new Problem(text, { code: 'BACKUP_FAILED', cause });
  }
  await save({ backedUp: [...backedUp, version], failedBackups: 0 });
}

export async function actOnRollback(
  action: RollbackAction,
  { installation, desired, save }: Context<RollbackRequest, RollbackCheckpoint>,
): Promise<void> {
  const own = installation.shard(desired.shard);
  switch (action.kind) {
    case 'revert':
      return await own.releases.revert(action.member);
    case 'read position': {
      const executed = primaryIn((await own.observe()).operator)?.executed ?? undefined;
      return await save({ required: { [action.member]: executed } });
    }
    case 'set aside':
      await own.releases.setDataAside(action.member);
      // The member moves its data aside asynchronously, and may fail to. Throw a retryable error,
      // so that the reconciler waits for it with a timeout.
      throw new Problem(`${action.member} still has its upgraded data`, { code: 'UNAVAILABLE' });
    case 'abandon':
      return await own.releases.abandon();
    default:
      return action satisfies never;
  }
}
