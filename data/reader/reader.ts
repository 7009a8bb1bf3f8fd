import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import type { Program } from '../../common/system/run.ts';
import type { ReaderEventCode } from './events.ts';
import { Follower, type Following } from './follow.ts';
import { seed } from './seed.ts';
import { startServer } from './server.ts';

/** After this many runs in a row that end early, the data is taken to be the cause. */
const MAX_FAILURES = 3;
/** A run of mysqld that lasts this long has not ended early. */
const STABLE_MS = 30_000;
/**
 * The pause before a clone doubles with each recent one, so that a reader that keeps failing does not
 * keep loading a member.
 */
const CLONE_PAUSE_MS = { first: 1000, longest: 3_600_000 };
const RESTART_MS = 1000;

/** Seeds a reader, runs its mysqld, and repairs both, until the signal aborts. */
export async function runReader(mysqld: Program, options: Following): Promise<void> {
  const { config, cluster, show, signal } = options;
  const directory = memberDirectory(config.directory);
  const showDown = (code: ReaderEventCode, problem: string): void =>
    show(code, { isServing: false, lagSeconds: null, problem });
  const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal });
  /** Why the reader needs a clone. */
  let need = existsSync(directory.data) ? undefined : 'has no data yet';
  let [failures, clones, clonedAt] = [0, 0, 0];

  async function clone(reason: string): Promise<void> {
    const report = (text: string): void =>
      showDown('READER_SEEDING', `${reason}, and is being seeded: ${text}`);
    if (performance.now() - clonedAt > CLONE_PAUSE_MS.longest) clones = 0;
    try {
      report('waiting');
      await seed({ mysqld, directory, cluster, report, signal });
      [need, failures] = [undefined, 0];
    } catch (error) {
      showDown(
        'READER_SEED_FAILED',
        `${reason}, and seeding it failed: ${(error as Error).message}`,
      );
      await pause(backoffMs(clones));
    }
    [clones, clonedAt] = [clones + 1, performance.now()];
  }

  async function serve(): Promise<void> {
    const startedAt = performance.now();
    let follower: Follower | undefined;
    try {
      await using server = await startServer({ mysqld, directory }, config, signal);
      follower = new Follower(server, options);
      need = await follower.run();
      showDown('READER_RESEED', `${need}, and needs a re-seed`);
    } catch (error) {
      signal.throwIfAborted();
      const { message } = error as Error;
      failures = performance.now() - startedAt > STABLE_MS ? 1 : failures + 1;
      // The data is deleted only when the cluster is known to have all of it.
      if (failures >= MAX_FAILURES && follower?.isAcknowledged) need = `keeps failing (${message})`;
      if (need === undefined) showDown('READER_DOWN', `is restarting, because ${message}`);
      else showDown('READER_RESEED', `${need}, and needs a re-seed`);
    }
    const isRecent = performance.now() - clonedAt < CLONE_PAUSE_MS.longest;
    await pause(need !== undefined && isRecent ? backoffMs(clones) : RESTART_MS);
  }

  try {
    for (;;) await (need === undefined ? serve() : clone(need));
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

const backoffMs = (clones: number): number =>
  Math.min(CLONE_PAUSE_MS.first * 2 ** clones, CLONE_PAUSE_MS.longest);
