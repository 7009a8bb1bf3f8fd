import { Problem } from '../../../common/errors/problem.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import { findIncompatible } from '../../../common/sql/incompatible.ts';
import type { Installation } from '../installation.ts';
import type { Context } from '../operation.ts';
import { switchOver } from '../switchover.ts';
import { QUERIES_MS, refuse } from './check.ts';
import {
  positionOf,
  type RollbackAction,
  type RollbackCheckpoint,
  type RollbackRequest,
} from './next-rollback.ts';
import type { Checkpoint, UpgradeAction, UpgradeRequest } from './next.ts';

/**
 * The maximum number of backup attempts. Retries are needed because a member may fail during a
 * backup.
 */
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
      // The switchover cannot be undone, so first check whether the user has requested a rollback
      // of the upgrade in the meantime. `save({})` serves as that check: it throws if there is such
      // a request.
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
      const position = positionOf((await own.observe()).operator);
      return await save({ required: { [action.member]: position } });
    }
    case 'set aside':
      await own.releases.setDataAside(action.member);
      // `setDataAside` only asks the member to move its upgraded data directory away. The move
      // happens later, and can fail. So throw a retryable error, which makes the maintenance
      // reconciler check again until the move is done or a timeout expires.
      throw new Problem(`${action.member} still has its upgraded data`, { code: 'UNAVAILABLE' });
    case 'abandon':
      return await own.releases.abandon();
    default:
      return action satisfies never;
  }
}
