import { NO_TIMEOUT_MS } from '../../common/async/no-timeout.ts';
import type { Endpoint, MemberAddress } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import type { Clock } from '../ports.ts';
import { dropNamesWithBackticks, rollBackPrepared } from './before-clone.ts';
import type { MemberControl } from './control.ts';
import { cloneTls, errnoOf, type Login } from './session.ts';

/**
 * How long a clone may copy no data before it is killed, ms. Time spent dropping and syncing files
 * counts toward this limit.
 */
const STALLED_MS = 30 * 60_000;
/** Interval between polls of a clone's progress, ms. */
const PROGRESS_MS = 500;
const QUICK_MS = 2000;
/** The donor of a trial clone reads the definition of every table. */
const TRIAL_MS = 120_000;
const ER_CANT_CREATE_DB = 1006;
const ER_IO_ERR_LOG_INDEX_READ = 1374;
const ER_RESTART_SERVER_FAILED = 3707;

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate,
  MAX(PID) AS session, MAX(SOURCE) AS source,
  TIMESTAMPDIFF(MICROSECOND, MAX(status.BEGIN_TIME), NOW(3)) AS elapsed
  FROM performance_schema.clone_progress
    LEFT JOIN performance_schema.clone_status AS status ON status.STATE = 'In Progress'`;

/** CLONE connects with the server's own TLS versions, of which a local member has none. */
export const TRUST_DONOR_STATEMENT =
  "SET GLOBAL clone_ssl_ca = ?, GLOBAL tls_version = IF(@@tls_version = '', 'TLSv1.3', @@tls_version)";

/** The state of a CLONE, as its recipient reports it. */
export interface Progress {
  readonly done: number;
  readonly estimate: number;
  /** Connection ID of the CLONE statement; 0 when none runs. */
  readonly session: number;
  readonly elapsedMs: number;
  /** The donor as `host:port`; '' if it is not known. */
  readonly source: string;
}

/** A member, or the other site's gateway with its account and the path of its CA certificate. */
export interface Donor extends Endpoint {
  readonly login?: Login;
  readonly caFile?: string;
}

interface Reporting {
  readonly clock: Clock;
  /** Called with a progress message. */
  readonly report: (text: string, progress: Progress) => void;
  /** Detects the end of a CLONE that another task has started. */
  readonly isOver?: () => Promise<boolean>;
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
  donor: Donor,
  reporting: Reporting,
): Promise<void> {
  await control.stopReplica();
  // Disconnect the readers, which would otherwise see CLONE drop one table after another.
  await control.run(
    'SET GLOBAL read_only = ON, GLOBAL super_read_only = OFF, GLOBAL offline_mode = ON',
  );
  await allowDonor(control, donor);
  if (donor.caFile !== undefined)
    await control.run(TRUST_DONOR_STATEMENT, undefined, [donor.caFile]);
  await rollBackPrepared(control);
  await dropNamesWithBackticks(control);
  try {
    await runClone(control, donor, reporting);
  } catch (error) {
    // After a disk error has closed the binary log index, every CLONE fails until mysqld restarts.
    if (errnoOf(error) === ER_IO_ERR_LOG_INDEX_READ) await control.restart();
    if (!isEndOfServer(error)) throw error;
  }
  await control.gone();
}

/** Runs the CLONE statement. If the task is canceled, this throws and the statement keeps running. */
async function runClone(control: MemberControl, donor: Donor, reporting: Reporting): Promise<void> {
  const { user = USERS.replication, password = control.replicationPassword } = donor.login ?? {};
  const tls = donor.caFile === undefined ? cloneTls(control.address) : 'REQUIRE SSL';
  const sql = `CLONE INSTANCE FROM '${user}'@?:${donor.port} IDENTIFIED BY ? ${tls}`;
  const lock = control.guardedLock();
  const session = await lock.openForClone();
  const over = new AbortController();
  try {
    control.guardedLock();
    const copied = session.query(sql, NO_TIMEOUT_MS, [donor.host, password]);
    const end = (): void => over.abort();
    void copied.then(end, end);
    await watchClone(control, reporting, over.signal);
    await copied;
  } finally {
    if (over.signal.aborted) await lock.endClone(session);
    else session.end();
  }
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
  const sql = `${TRIAL_CLONE_STATEMENT} ${cloneTls(control.address)}`;
  const login = [USERS.replication, donor.host, donor.port, control.replicationPassword];
  try {
    await control.inOwnSession((session) => session.query(sql, TRIAL_MS, login));
  } catch (error) {
    if (errnoOf(error) !== ER_CANT_CREATE_DB)
      return `a clone of ${donor.name} would fail until this is corrected: ${(error as Error).message}`;
  }
  return undefined;
}

export const XA_COUNT_STATEMENT = "SHOW GLOBAL STATUS LIKE 'Com_xa_start'";

/** Whether the member has run or applied an XA transaction since mysqld started. */
export async function hasRunXa(control: MemberControl): Promise<boolean> {
  const [row] = await control.inOwnSession((session) =>
    session.query(XA_COUNT_STATEMENT, QUICK_MS),
  );
  return Number(row?.['Value']) > 0;
}

const isEndOfServer = (error: unknown): boolean =>
  error instanceof Error &&
  (/Connection lost|ECONNRESET|EPIPE/.test(error.message) ||
    ('errno' in error && error.errno === ER_RESTART_SERVER_FAILED));

/** Whether CLONE refused to begin, because the members differ in their default collation. */
export const isCollationMismatch = (error: unknown): boolean =>
  /Configuration (?:character_set|collation)_server/.test((error as Error).message);

/** Gives a recipient its donor's default collation and character set, until it restarts. */
export async function matchCollation(control: MemberControl, donor: MemberControl): Promise<void> {
  const [row] = await donor.inOwnSession((session) =>
    session.query('SELECT @@global.collation_server AS name', QUICK_MS),
  );
  await control.run('SET GLOBAL collation_server = ?', QUICK_MS, [row?.['name']]);
}

/**
 * Reports the progress of the member's CLONE, until `over` aborts or {@link Reporting.isOver} holds.
 * @throws Error if the task is canceled, or if the CLONE made no progress and was killed
 */
export async function watchClone(
  control: MemberControl,
  { clock, report, isOver, stalledMs = STALLED_MS }: Reporting,
  over?: AbortSignal,
): Promise<void> {
  let last = { done: 0, at: clock.now() };
  const hasEnded = (): boolean => over?.aborted === true;
  while (!hasEnded()) {
    control.guardedLock();
    if (await isOver?.()) return;
    const progress = await askProgress(control).catch(() => undefined);
    if (progress !== undefined && !hasEnded()) {
      const now = clock.now();
      if (progress.done !== last.done) last = { done: progress.done, at: now };
      report(describe(progress), progress);
      if (progress.session !== 0 && now - last.at > stalledMs) {
        await kill(control, progress.session);
        throw new Error(`its clone made no progress after ${mega(progress.done)} MB`);
      }
    }
    await clock.sleep(PROGRESS_MS, over).catch(() => undefined);
  }
}

const mega = (bytes: number): string => (bytes / 1e6).toFixed(0);

const describe = ({ done, estimate, elapsedMs }: Progress): string =>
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
    return {
      done: number('done'),
      estimate: number('estimate'),
      session: number('session'),
      elapsedMs: number('elapsed') / 1000,
      source: typeof row?.['source'] === 'string' ? row['source'] : '',
    };
  });
