import { existsSync, statfsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RESERVE_REQUEST_FILE } from '../../mysql/reserve-request.ts';
import { freeBytes } from '../../system/directories.ts';
import { runOnFiles, type MemberDirectory } from './files.ts';

/* Runs reserve.sh for a local member. */

const POLL_MS = 1000;
/** A disk with more free space gets no reserve, so that a laptop does not pay for one. */
const AMPLE_BYTES = 4 * 2 ** 30;
/** The interval between attempts to restore the reserve, ms. */
const RESTORE_MS = 5000;

/** The files of a member's reserve. */
export const reserveFiles = (root: string): readonly string[] =>
  ['reserve-running', 'reserve-start'].map((name) => join(root, name));

const runOnReserve = async (directory: MemberDirectory, command: string) =>
  (await runOnFiles(directory, `. "\${2%/*}/reserve.sh"; ${command}`)).events;

/** The size of the volume that a member's directory is on, or will be created on. */
export function volumeMiBOf(path: string): number {
  if (!existsSync(path)) return volumeMiBOf(dirname(path));
  const { blocks, bsize } = statfsSync(path);
  return (blocks * bsize) / 2 ** 20;
}

/**
 * Releases the reserve if mysqld could not start otherwise.
 * @returns log messages that describe the actions taken
 */
export async function releaseReserveForStart(
  directory: MemberDirectory,
): Promise<readonly string[]> {
  const hasReserve = reserveFiles(directory.root).some((file) => existsSync(file));
  return hasReserve ? runOnReserve(directory, 'release_reserve_for_start') : [];
}

/** Releases the reserve when the operator requests it, and restores it later, until the signal aborts. */
export async function keepReserve(directory: MemberDirectory, signal: AbortSignal): Promise<void> {
  const request = join(directory.data, RESERVE_REQUEST_FILE);
  let tendedAt = -Infinity;
  const tend = async (): Promise<void> => {
    if (freeBytes(directory.root) >= AMPLE_BYTES) return;
    // See request_slot in reserve.sh.
    const slot = await readFile(`${request}.incomplete`, 'utf8').catch(() => undefined);
    const isRequested = existsSync(request) || (slot !== undefined && slot !== 'none\n');
    const isWhole =
      slot !== undefined && reserveFiles(directory.root).every((file) => existsSync(file));
    if (!isRequested && (isWhole || performance.now() - tendedAt < RESTORE_MS)) return;
    tendedAt = performance.now();
    await runOnReserve(directory, 'tend_reserve');
  };
  // After a failure, the next poll tries again.
  while (await sleep(POLL_MS, true, { signal }).catch(() => false))
    await tend().catch(() => undefined);
}
