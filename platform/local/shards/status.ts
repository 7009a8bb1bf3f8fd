import { existsSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../../common/errors/problem.ts';
import { shardHealth } from '../../status/shard-health.ts';
import type { StackStatus, ShardView } from '../../status/view.ts';

/**
 * The marker file for a shard in use. It is outside the shard's directory, so that the loss of that
 * directory is detected.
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
  ...shardHealth(status),
});
