import type { Endpoint } from '../../common/members.ts';
import { USERS } from '../../common/names.ts';
import type { Clock } from '../ports.ts';
import { dropNamesWithBackticks, rollBackPrepared } from './before-clone.ts';
import type { MemberControl } from './control.ts';
import { cloneTls, errnoOf } from './session.ts';

/** How long a copy may take, ms. */
const CLONE_MS = 6 * 3600 * 1000;
/** Between two looks at its progress, ms. */
const PROGRESS_MS = 500;
const QUICK_MS = 2000;
const ER_LOCK_WAIT_TIMEOUT = 1205;
const ER_RESTART_SERVER_FAILED = 3707;

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate
  FROM performance_schema.clone_progress`;

interface Progress {
  readonly done: number;
  readonly estimate: number;
}

interface Reporting {
  readonly clock: Clock;
  /** Told how far the copy is. */
  readonly report: (text: string) => void;
}

/**
 * Replaces a member's data by a copy of the donor's, with MySQL's CLONE. The member's
 * mysqld ends when that is done.
 * @throws Error when the copy fails; the member may have lost its data by then
 */
export async function clone(
  control: MemberControl,
  donor: Endpoint,
  reporting: Reporting,
): Promise<void> {
  const { host, port } = donor;
  await control.stopReplica();
  await control.run('SET GLOBAL read_only = ON, GLOBAL super_read_only = OFF');
  await control.run('SET GLOBAL clone_valid_donor_list = ?', undefined, [`${host}:${port}`]);
  const copying = new AbortController();
  void reportProgress(control, reporting, copying.signal);
  try {
    await dropNamesWithBackticks(control);
    await control.run(
      `CLONE INSTANCE FROM '${USERS.replication}'@?:${port} IDENTIFIED BY ? ` +
        cloneTls(control.address, donor),
      CLONE_MS,
      [host, control.replicationPassword],
    );
  } catch (error) {
    if (errnoOf(error) === ER_LOCK_WAIT_TIMEOUT) await rollBackPrepared(control);
    if (!isEndOfServer(error)) throw error;
  } finally {
    copying.abort();
  }
  await control.gone();
}

const isEndOfServer = (error: unknown): boolean =>
  error instanceof Error &&
  (/Connection lost|ECONNRESET|EPIPE/.test(error.message) ||
    ('errno' in error && error.errno === ER_RESTART_SERVER_FAILED));

async function reportProgress(
  control: MemberControl,
  { clock, report }: Reporting,
  signal: AbortSignal,
): Promise<void> {
  const began = clock.now();
  const mega = (bytes: number): string => (bytes / 1e6).toFixed(0);
  while (!signal.aborted) {
    const progress = await askProgress(control).catch(() => undefined);
    if (progress !== undefined && !signal.aborted) {
      const rate = progress.done / Math.max(1, clock.now() - began) / 1000;
      report(`${mega(progress.done)} of ${mega(progress.estimate)} MB, ${rate.toFixed(1)} MB/s`);
    }
    await clock.sleep(PROGRESS_MS, signal).catch(() => undefined);
  }
}

/** How many bytes are copied, and how many there are. */
const askProgress = (control: MemberControl): Promise<Progress> =>
  control.inOwnSession(async (session) => {
    const [row] = await session.query(PROGRESS, QUICK_MS);
    return { done: Number(row?.['done'] ?? 0), estimate: Number(row?.['estimate'] ?? 0) };
  });
