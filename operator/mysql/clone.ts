import type { Endpoint, MemberAddress } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import type { Clock } from '../ports.ts';
import { dropNamesWithBackticks, rollBackPrepared } from './before-clone.ts';
import type { MemberControl } from './control.ts';
import { cloneTls, errnoOf } from './session.ts';

/** Node's maximum timeout, 24 days. A clone is limited by {@link STALLED_MS} instead. */
const CLONE_MS = 2 ** 31 - 1;
/**
 * How long a clone may copy no data before it is killed, ms. Time spent dropping and syncing files
 * counts toward this limit.
 */
const STALLED_MS = 30 * 60_000;
/** Interval between polls of a clone's progress, ms. */
const PROGRESS_MS = 500;
const QUICK_MS = 2000;
const TRIAL_MS = 15_000;
const ER_CANT_CREATE_DB = 1006;
const ER_LOCK_WAIT_TIMEOUT = 1205;
const ER_IO_ERR_LOG_INDEX_READ = 1374;
const ER_RESTART_SERVER_FAILED = 3707;
const ER_CLONE_DONOR = 3862;

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate,
  (SELECT PID FROM performance_schema.clone_status WHERE STATE = 'In Progress') AS session
  FROM performance_schema.clone_progress`;

interface Progress {
  readonly done: number;
  readonly estimate: number;
  /** Connection ID of the CLONE statement; 0 when none runs. */
  readonly session: number;
}

interface Reporting {
  readonly clock: Clock;
  /** Called with a progress message. */
  readonly report: (text: string) => void;
  /** Overrides {@link STALLED_MS}. */
  readonly stalledMs?: number;
}

/**
 * Replaces a member's data with the donor's, using MySQL's CLONE. The member's mysqld exits when
 * the clone is complete.
 * @throws Error when the clone fails; the member may have lost its data by then
 */
export async function clone(
  control: MemberControl,
  donor: Endpoint,
  reporting: Reporting,
): Promise<void> {
  const { host, port } = donor;
  await control.stopReplica();
  // Disconnect the readers, which would otherwise see CLONE drop one table after another.
  await control.run(
    'SET GLOBAL read_only = ON, GLOBAL super_read_only = OFF, GLOBAL offline_mode = ON',
  );
  await allowDonor(control, donor);
  const copying = new AbortController();
  const stalled = new AbortController();
  void watchProgress(control, { ...reporting, stalled }, copying.signal);
  try {
    await dropNamesWithBackticks(control);
    await control.run(
      `CLONE INSTANCE FROM '${USERS.replication}'@?:${port} IDENTIFIED BY ? ` +
        cloneTls(control.address, donor),
      CLONE_MS,
      [host, control.replicationPassword],
    );
  } catch (error) {
    stalled.signal.throwIfAborted();
    if (errnoOf(error) === ER_LOCK_WAIT_TIMEOUT) await rollBackPrepared(control);
    // After a disk error has closed the binary log index, every CLONE fails until mysqld restarts.
    if (errnoOf(error) === ER_IO_ERR_LOG_INDEX_READ) await control.restart();
    if (!isEndOfServer(error)) throw error;
  } finally {
    copying.abort();
  }
  await control.gone();
}

const allowDonor = (control: MemberControl, { host, port }: Endpoint): Promise<unknown> =>
  control.run('SET GLOBAL clone_valid_donor_list = ?', undefined, [`${host}:${port}`]);

/**
 * A CLONE statement that only checks the preconditions. Its DATA DIRECTORY cannot be created, so
 * CLONE fails after all its checks and before it copies any data.
 */
export const TRIAL_CLONE_STATEMENT =
  "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY = '/dev/null/trial'";

/**
 * Runs a trial CLONE, in which the member logs in to the donor and compares versions, plugins and
 * settings. Copies no data.
 * @returns a message with MySQL's error; undefined if the checks pass
 */
export async function whyCloneFails(
  control: MemberControl,
  donor: MemberAddress,
): Promise<string | undefined> {
  await allowDonor(control, donor);
  const sql = `${TRIAL_CLONE_STATEMENT} ${cloneTls(control.address, donor)}`;
  const login = [USERS.replication, donor.host, donor.port, control.replicationPassword];
  try {
    await control.inOwnSession((session) => session.query(sql, TRIAL_MS, login));
  } catch (error) {
    if (errnoOf(error) !== ER_CANT_CREATE_DB)
      return `a clone of ${donor.name} would fail until this is corrected: ${(error as Error).message}`;
  }
  return undefined;
}

const isEndOfServer = (error: unknown): boolean =>
  error instanceof Error &&
  (/Connection lost|ECONNRESET|EPIPE/.test(error.message) ||
    ('errno' in error && error.errno === ER_RESTART_SERVER_FAILED));

/** Whether the donor refused because it is already serving another clone. */
export const isDonorBusy = (error: unknown): boolean =>
  errnoOf(error) === ER_CLONE_DONOR && /\b3634\b/.test((error as Error).message);

/**
 * Reports the clone's progress. If the clone stops making progress, kills the CLONE statement, and
 * passes the reason to the AbortController `stalled`.
 */
async function watchProgress(
  control: MemberControl,
  { clock, report, stalled, stalledMs = STALLED_MS }: Reporting & { stalled: AbortController },
  signal: AbortSignal,
): Promise<void> {
  const began = clock.now();
  let last = { done: 0, at: began };
  while (!signal.aborted) {
    const progress = await askProgress(control).catch(() => undefined);
    if (progress !== undefined && !signal.aborted) {
      const now = clock.now();
      if (progress.done !== last.done) last = { done: progress.done, at: now };
      report(describe(progress, now - began));
      if (progress.session !== 0 && now - last.at > stalledMs) {
        stalled.abort(new Error(`its clone made no progress after ${mega(progress.done)} MB`));
        await kill(control, progress.session);
      }
    }
    await clock.sleep(PROGRESS_MS, signal).catch(() => undefined);
  }
}

const mega = (bytes: number): string => (bytes / 1e6).toFixed(0);

const describe = ({ done, estimate }: Progress, elapsedMs: number): string =>
  `${mega(done)} of ${mega(estimate)} MB, ${(done / Math.max(1, elapsedMs) / 1000).toFixed(1)} MB/s`;

/**
 * Kills the CLONE statement, which would keep running if its connection were merely closed. Does
 * nothing if the member does not respond.
 */
const kill = (control: MemberControl, id: number): Promise<unknown> =>
  control.inOwnSession((session) => session.query(`KILL ${id}`, QUICK_MS)).catch(() => undefined);

/** Reads the number of bytes copied so far, and the estimated total. */
const askProgress = (control: MemberControl): Promise<Progress> =>
  control.inOwnSession(async (session) => {
    const [row] = await session.query(PROGRESS, QUICK_MS);
    const number = (column: string): number => Number(row?.[column] ?? 0);
    return { done: number('done'), estimate: number('estimate'), session: number('session') };
  });
