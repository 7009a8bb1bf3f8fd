import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import { USERS } from '../../../common/names.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { makeData } from '../../../common/servers/mysql/initialize.ts';
import { markLowerCaseNames } from '../../../common/servers/mysql/name-case.ts';
import type { Program } from '../../../common/system/run.ts';
import type { Follower } from '../binlogs/follow.ts';
import { readDonorSettings } from '../members/inspect.ts';
import type { Access, OpenMember } from '../members/members.ts';
import { type PrivateMysqld, startPrivateMysqld } from '../private-mysqld.ts';

/** At this rate, the donor's clients are not affected. */
const MIB_PER_S = 100;
const POLL_MS = 500;
/** The number of consecutive polls that may find the donor unfit before the clone is canceled. */
const MAX_UNHEALTHY_POLLS = 30;
/** How many donors in a row may be lost. */
const MAX_DONORS = 3;
/** The time within which the polls of the members notice a lost one. */
const NOTICED_MS = 3000;
/** How long to wait for a replica, as during a failover or a restart. */
export const REPLICA_MS = 120_000;

export interface CloneOptions {
  readonly mysqld: Program;
  readonly access: Access;
  readonly follower: Follower;
  /** Absolute path of a scratch directory that nothing else uses. */
  readonly directory: string;
  /** The bandwidth limit; 0 for none. Default: 100. */
  readonly cloneMiBPerSecond?: number;
  /** Receives progress messages. */
  readonly report: (text: string) => void;
  /** Cancels the backup, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
}

const mega = (bytes: unknown): string => (Number(bytes ?? 0) / 1e6).toFixed(0);

/**
 * Whether a member serves, and a re-seed could use another one. A MySQL donor serves only one CLONE
 * at a time.
 */
const isSpare = ({ members }: Follower, name: string): boolean =>
  members.length > 1 && members.some(({ member }) => member.name === name);

/**
 * Clones a replica. MySQL cannot resume a CLONE whose donor has restarted, so it then starts over
 * from another one.
 * @returns the cloned data directory, and the state of its donor
 */
export async function cloneAnyReplica(
  options: CloneOptions,
): Promise<{ readonly path: string; readonly donor: OpenMember }> {
  const { follower, directory, report, signal } = options;
  for (let donors = 1; ; donors += 1) {
    const donor = follower.replica;
    const { name } = donor.member;
    const seen = { isLost: false };
    const poll = setInterval(() => (seen.isLost ||= !isSpare(follower, name)), POLL_MS);
    try {
      return { path: await cloneReplica(options, donor.member), donor };
    } catch (error) {
      await sleep(seen.isLost ? 0 : NOTICED_MS, undefined, { signal });
      if (!seen.isLost || donors === MAX_DONORS) throw error;
      report(`${name} has become unavailable; cloning again`);
      await rm(directory, { recursive: true, force: true, maxRetries: 3 });
      const wait = { what: 'Waiting for a replica', timeoutMs: REPLICA_MS, signal };
      await until(wait, () => follower.isFollowing(follower.replica.member.name) || null).catch(
        () => Promise.reject(error as Error),
      );
    } finally {
      clearInterval(poll);
    }
  }
}

const LIMITS = `SET GLOBAL clone_max_data_bandwidth = ?,
  GLOBAL clone_max_concurrency = 1, GLOBAL clone_autotune_concurrency = OFF`;
const MATCH_DONOR = 'SET GLOBAL collation_server = ?, GLOBAL character_set_filesystem = ?';

/**
 * Clones a replica through a temporary mysqld. The replica needs no extra disk space, and neither
 * writes nor DDL are blocked.
 * @returns the path of the cloned data directory
 */
async function cloneReplica(options: CloneOptions, member: Member): Promise<string> {
  const { mysqld, follower, access, signal } = options;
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
  await makeData(own.data, { mysqld, lowerCaseNames, signal: either });
  const server = await startPrivateMysqld({ mysqld, directory: own, signal: either });
  const from = `'${USERS.replication}'@?:${port} IDENTIFIED BY ?`;
  try {
    await server.query(LIMITS, [options.cloneMiBPerSecond ?? MIB_PER_S]);
    await server.query(MATCH_DONOR, [collation, fileCharacterSet]);
    await server.query('SET GLOBAL clone_valid_donor_list = ?', [`${host}:${port}`]);
    const report = (text: string): void => options.report(`cloning ${name}: ${text}`);
    void watch(server, { follower, report, name }, over);
    const tls = access.encryption === undefined ? 'NO SSL' : 'SSL';
    await server.query('SET GLOBAL clone_ssl_ca = ?', [access.caFile]);
    const clone = `CLONE INSTANCE FROM ${from} DATA DIRECTORY = ? REQUIRE ${tls}`;
    await server.query(clone, [host, access.replication, copy]);
    if (lowerCaseNames) markLowerCaseNames(copy);
    return copy;
  } catch (error) {
    either.throwIfAborted();
    throw new Problem(`Cloning ${name} for a full backup failed: ${(error as Error).message}`, {
      code: 'BACKUP_FAILED',
      cause: error,
    });
  } finally {
    over.abort();
    await server.kill();
  }
}

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate
  FROM performance_schema.clone_progress`;

/**
 * Reports the progress of the backup's CLONE. Cancels it if the donor is gone, or may be needed for a
 * re-seed.
 */
async function watch(
  { query }: PrivateMysqld,
  { follower, report, name }: Pick<CloneOptions, 'follower' | 'report'> & { name: string },
  over: AbortController,
): Promise<void> {
  const { signal } = over;
  for (let missed = 0; !signal.aborted; missed = isSpare(follower, name) ? 0 : missed + 1) {
    if (missed > MAX_UNHEALTHY_POLLS) {
      over.abort(
        new Problem(
          `The full backup was canceled because ${name} is unavailable, or is the only member ` +
            'that others can be re-seeded from. It is retried when all members are healthy.',
          { code: 'BACKUP_FAILED' },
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
