import { existsSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../../common/errors/problem.ts';
import { shardHealth } from '../../status/shard-health.ts';
import type { StackStatus, ShardView } from '../../status/view.ts';

/**
 * The path of the file that marks a shard as in use. The file is outside the shard's directory, so
 * that a lost directory can be told apart from a shard that was never created.
 */
const joinedMark = (directory: string): string => `${directory}.joined`;

export const hasJoined = (directory: string): boolean => existsSync(joinedMark(directory));

/** Records that the shard in this directory is in use. */
export function markJoined(directory: string): void {
  try {
    writeFileSync(joinedMark(directory), '', { flush: true });
  } catch (error) {
    throw diskProblem(error, 'Recording the new shard', directory);
  }
}

/**
 * Summarizes one shard for `holdfast status`.
 * @param status undefined if the shard is not running
 */
export const shardView = (shard: number, dataDir: string, status?: StackStatus): ShardView => ({
  shard,
  dataDir,
  joined: shard === 0 || hasJoined(dataDir),
  ...shardHealth(status, shard),
});
