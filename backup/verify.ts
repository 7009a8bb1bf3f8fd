import { constants } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../common/async/wait.ts';
import { holds } from '../common/binlog/reader.ts';
import { Problem } from '../common/errors/problem.ts';
import {
  type GtidSet,
  count,
  abbreviateGtidSet,
  parseGtidSet,
  sameGtidSet,
  subtract,
  union,
} from '../common/gtid/set.ts';
import type { MemberDirectory } from '../servers/mysql/files.ts';
import {
  catalogFingerprints,
  describe,
  differences,
  listed,
  tableFingerprint,
  tablesOf,
} from '../servers/mysql/fingerprints.ts';
import type { Archive } from './archive.ts';
import type { Follower } from './follow.ts';
import { type Snapshot, snapshotOf } from './inspect.ts';
import type { Access } from './members.ts';
import type { PrivateMysqld } from './private-mysqld.ts';
import { cutBinlogs, executedOn, replay } from './replay.ts';

/** What {@link verifyBackup} needs. */
export interface VerifyOptions {
  /** Runs on the copy that was brought back. */
  readonly server: PrivateMysqld;
  readonly directory: MemberDirectory;
  readonly archive: Archive;
  readonly follower: Follower;
  readonly access: Access;
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

/**
 * How many rounds in a row may fail to reduce what is left to compare. A transaction may be visible
 * on the member a moment before it is in the executed set: then the copy lacks it.
 */
const TRIES = 8;
const AGAIN_MS = 500;
/** The archive may make no progress toward a member's transactions for so long, ms. */
const ARCHIVED_MS = 30_000;
/** A failover or a restart may leave no replica for so long before the backup is discarded, ms. */
const REPLICA_MS = 120_000;

/** What a round leaves to compare. */
interface Remaining {
  readonly different: readonly string[];
  readonly unread: readonly string[];
}

/**
 * Brings a restored backup to the state of a replica, by the archived binlogs, and compares all
 * databases and accounts. That takes rounds, each with a snapshot of its own: a table that was equal
 * in one of them is not read again.
 * @throws Problem when they differ
 */
export async function verifyBackup(options: VerifyOptions): Promise<void> {
  const equal = new Set<string>();
  let fewest = Infinity;
  let tries = 0;
  for (;;) {
    const remaining = await compare(options, equal);
    const left = remaining === undefined ? Infinity : Object.values(remaining).flat().length;
    if (left === 0) return checkTables(options);
    [fewest, tries] = left < fewest ? [left, 1] : [fewest, tries + 1];
    if (tries >= TRIES) throw failure(remaining);
    await sleep(AGAIN_MS, undefined, { signal: options.signal });
  }
}

function failure(remaining: Remaining | undefined): Problem {
  const { different = ['the set of executed GTIDs'], unread = [] } = remaining ?? {};
  const reason =
    different.length > 0
      ? `the restored backup differs from the live data in ${listed(different)}`
      : `DDL or a failover kept interrupting the checksums of ${listed(unread)}`;
  return new Problem(
    `Backup verification failed: ${reason}. The backup is discarded and retried.`,
    { code: 'BACKUP_FAILED' },
  );
}

/**
 * @param equal the tables that are known to be equal; more are added
 * @returns undefined when the replica lags behind the copy
 */
async function compare(options: VerifyOptions, equal: Set<string>): Promise<Remaining | undefined> {
  const { server, report } = options;
  const { executed, fingerprints, unread } = await readReplica(options, equal);
  if (!(await catchUp(options, executed))) return undefined;
  const restored = new Map(await catalogFingerprints(server.query));
  const tables = await tablesOf(server.query);
  const postponed = new Set(unread);
  for (const table of tables) {
    const what = describe(table);
    if (equal.has(what) || postponed.has(what)) continue;
    report(`verifying: ${equal.size} of ${tables.length} tables`);
    restored.set(what, (await tableFingerprint(server.query, table)) ?? 'unreadable');
    if (restored.get(what) === fingerprints.get(what)) equal.add(what);
  }
  return { different: differences(fingerprints, restored), unread };
}

/** Gives way to a failover, which needs the replica more. */
async function readReplica(options: VerifyOptions, skipped: Set<string>): Promise<Snapshot> {
  const { follower, access, report, signal } = options;
  const wait = { what: 'Waiting for a replica', timeoutMs: REPLICA_MS, signal };
  const { member } = await until(wait, () =>
    follower.isFollowing(follower.replica.member.name) ? follower.replica : null,
  ).catch(() => follower.replica);
  return await snapshotOf(
    { member, access, signal },
    {
      skipped,
      mustGiveWay: () => !follower.isFollowing(member.name),
      report: (done, total) =>
        report(`computing checksums on ${member.name}: ${done} of ${total} tables`),
    },
  );
}

async function checkTables({ server: { query }, report }: VerifyOptions): Promise<void> {
  const tables = (await tablesOf(query)).filter(({ engine }) => engine === 'InnoDB');
  for (const [index, { name }] of tables.entries()) {
    report(`running CHECK TABLE: ${index} of ${tables.length} tables`);
    const said = await query(`CHECK TABLE ${name}`);
    const status = said.find((row) => row['Msg_type'] === 'status')?.['Msg_text'];
    if (status !== 'OK') {
      throw new Problem(
        `Backup verification failed: CHECK TABLE reports that ${listed([name])} is ` +
          `corrupt (${String(status)}). The backup is discarded and retried.`,
        { code: 'BACKUP_CORRUPT' },
      );
    }
  }
}

/** Waits for as long as the archive keeps getting closer to a set. */
async function archived({ archive, signal }: VerifyOptions, wanted: GtidSet): Promise<void> {
  let fewest = Infinity;
  let movedAt = 0;
  for (;;) {
    const missing = subtract(wanted, archive.covered);
    if (missing.size === 0) return;
    if (count(missing) < fewest) [fewest, movedAt] = [count(missing), performance.now()];
    if (performance.now() - movedAt > ARCHIVED_MS) {
      throw new Problem(
        `Cannot verify the full backup: the transactions ${abbreviateGtidSet(missing)} have not ` +
          'been archived. The backup is retried.',
        { code: 'BACKUP_FAILED' },
      );
    }
    await sleep(100, undefined, { signal });
  }
}

/**
 * Applies what the archive has up to a set.
 * @returns false when the copy has more than that: the member lags behind the one that was copied
 */
async function catchUp(options: VerifyOptions, wanted: GtidSet): Promise<boolean> {
  const { server, directory, archive, report, signal } = options;
  await archived(options, wanted);
  const paths: string[] = [];
  for (const path of archive.pathsBeyond(await executedOn(server))) {
    const copy = join(directory.root, basename(path));
    await copyFile(path, copy, constants.COPYFILE_FICLONE);
    paths.push(copy);
  }
  const undone = parseGtidSet(archive.catalog.undone);
  const all = union(wanted, undone);
  const binlogs = await cutBinlogs(paths, (transaction) => !holds(all, transaction));
  const executed = await replay({ server, directory, binlogs, undone, signal, report });
  const missing = subtract(wanted, executed);
  if (missing.size > 0) {
    throw new Problem(
      'Backup verification failed: the restored backup is missing the transactions ' +
        `${abbreviateGtidSet(missing)}. The backup is discarded and retried.`,
      { code: 'BACKUP_FAILED' },
    );
  }
  return sameGtidSet(subtract(executed, undone), subtract(wanted, undone));
}
