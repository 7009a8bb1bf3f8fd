import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import { isDonorBusy } from '../../../common/mysql/retryable-errors.ts';
import { USERS } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { copyOrMakeData } from '../../../common/servers/mysql/initialize.ts';
import { markLowerCaseNames } from '../../../common/servers/mysql/name-case.ts';
import type { Program } from '../../../common/system/run.ts';
import { type PrivateMysqld, startPrivateMysqld } from '../private-mysqld.ts';
import { readDonorSettings, type Inspection } from './inspect.ts';

/** At this rate, the donor's clients are not affected. */
const MIB_PER_S = 100;
const POLL_MS = 500;
/** The interval between attempts while the donor is busy. */
const BUSY_MS = 5000;
const BUSY = 'waiting for another clone to finish';
/** The number of consecutive polls that may find the donor unfit before the clone is canceled. */
const MAX_UNHEALTHY_POLLS = 30;

export interface Cloning {
  readonly mysqld: Program;
  readonly access: Inspection['access'];
  /** Absolute path of a scratch directory that nothing else uses. */
  readonly directory: string;
  /** The bandwidth limit; 0 for none. Default: 100. */
  readonly cloneMiBPerSecond?: number;
  /** Whether the donor serves, and no member's re-seed could need it. Polled during the clone. */
  readonly isSpare: () => boolean | Promise<boolean>;
  /** Receives progress messages. */
  readonly report: (text: string) => void;
  /** Cancels the clone, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
}

const mega = (bytes: unknown): string => (Number(bytes ?? 0) / 1e6).toFixed(0);

const LIMITS = `SET GLOBAL clone_max_data_bandwidth = ?,
  GLOBAL clone_max_concurrency = 1, GLOBAL clone_autotune_concurrency = OFF`;
const MATCH_DONOR = 'SET GLOBAL collation_server = ?, GLOBAL character_set_filesystem = ?';

/**
 * Clones a replica through a temporary mysqld. The replica needs no extra disk space, and neither
 * writes nor DDL are blocked. A donor serves one CLONE at a time, so this waits for its turn.
 * @returns the path of the cloned data directory
 */
export async function cloneMember(options: Cloning, member: Member): Promise<string> {
  const { mysqld, isSpare, access, signal } = options;
  const own = memberDirectory(options.directory);
  const { name, host, port } = member;
  const { lowerCaseNames, collation, fileCharacterSet } = await readDonorSettings({
    member,
    access,
    signal,
  });
  const copy = join(options.directory, 'copy');
  const over = new AbortController();
  const either = AbortSignal.any([signal, over.signal]);
  await copyOrMakeData(own.data, CACHE_DIR, { mysqld, lowerCaseNames, signal: either });
  const server = await startPrivateMysqld({ mysqld, directory: own, signal: either });
  const from = `'${USERS.replication}'@?:${port} IDENTIFIED BY ?`;
  try {
    await server.query(LIMITS, [options.cloneMiBPerSecond ?? MIB_PER_S]);
    await server.query(MATCH_DONOR, [collation, fileCharacterSet]);
    await server.query('SET GLOBAL clone_valid_donor_list = ?', [`${host}:${port}`]);
    let isWaiting = false;
    const report = (text: string): void =>
      options.report(`cloning ${name}: ${isWaiting ? BUSY : text}`);
    void watch(server, { isSpare, report }, over);
    const tls = access.encryption === undefined ? 'NO SSL' : 'SSL';
    await server.query('SET GLOBAL clone_ssl_ca = ?', [access.caFile]);
    const clone = `CLONE INSTANCE FROM ${from} DATA DIRECTORY = ? REQUIRE ${tls}`;
    while (await isRefused(server.query(clone, [host, access.replication, copy]))) {
      isWaiting = true;
      await sleep(BUSY_MS, undefined, { signal: either });
      isWaiting = false;
    }
    if (lowerCaseNames) markLowerCaseNames(copy);
    return copy;
  } catch (error) {
    either.throwIfAborted();
    throw error;
  } finally {
    over.abort();
    await server.kill();
  }
}

/** Waits for a CLONE, and returns true if it has not begun because its donor is busy. */
const isRefused = (clone: Promise<unknown>): Promise<boolean> =>
  clone.then(
    () => false,
    (error: Error) => isDonorBusy(error) || Promise.reject(error),
  );

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate
  FROM performance_schema.clone_progress`;

/** Reports the progress of a CLONE. Cancels it if the donor is gone, or may be needed for a re-seed. */
async function watch(
  { query }: PrivateMysqld,
  { isSpare, report }: Pick<Cloning, 'isSpare' | 'report'>,
  over: AbortController,
): Promise<void> {
  const { signal } = over;
  for (let missed = 0; !signal.aborted; missed = (await isSpare()) ? 0 : missed + 1) {
    if (missed > MAX_UNHEALTHY_POLLS) {
      over.abort(
        new Error(
          'it is unavailable, or is the only member that others can be re-seeded from. ' +
            'The clone is retried when all members are healthy.',
        ),
      );
    }
    void query(PROGRESS).then(
      ([row]) => {
        if (!signal.aborted) report(`${mega(row?.['done'])} of ${mega(row?.['estimate'])} MB`);
      },
      () => undefined,
    );
    await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
}
