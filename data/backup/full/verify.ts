import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { holds } from '../../../common/binlog/reader.ts';
import { Problem } from '../../../common/errors/problem.ts';
import {
  type GtidSet,
  count,
  abbreviateGtidSet,
  parseGtidSet,
  sameGtidSet,
  subtract,
  union,
} from '../../../common/gtid/set.ts';
import type { MemberDirectory } from '../../../common/servers/mysql/files.ts';
import {
  catalogFingerprints,
  describe,
  differences,
  listed,
  tableFingerprint,
  tablesOf,
  type Table,
} from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import type { Archive } from '../binlogs/archive.ts';
import type { Follower } from '../binlogs/follow.ts';
import { type Snapshot, snapshotOf } from '../members/inspect.ts';
import type { Access } from '../members/members.ts';
import type { PrivateMysqld } from '../private-mysqld.ts';
import type { Repository } from '../repository/repository.ts';
import { cutBinlogs, executedOn, replay } from '../restore/replay.ts';
import { REPLICA_MS } from './clone.ts';
import { gatherBinlogs } from './gather-binlogs.ts';

export interface VerifyOptions {
  /** The temporary mysqld that runs on the restored backup. */
  readonly server: PrivateMysqld;
  readonly directory: MemberDirectory;
  readonly archive: Archive;
  /** Supplies the binlogs that were offloaded from the archive. */
  readonly repository?: Repository;
  readonly follower: Follower;
  readonly access: Access;
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

/**
 * The maximum number of consecutive comparison rounds without progress. Retries are needed because
 * a difference can be transient: a transaction's rows may be visible on the replica just before its
 * GTID appears in `gtid_executed`. The restored backup is rolled forward only to that GTID set, and
 * so lacks those rows.
 */
const TRIES = 8;
const AGAIN_MS = 500;
/** While verification waits for binlogs, it fails if archiving makes no progress for this long. */
const ARCHIVED_MS = 30_000;

/** The objects that still have to be compared after a round. */
interface Remaining {
  readonly different: readonly string[];
  readonly unread: readonly string[];
}

/**
 * Rolls a restored backup forward to a replica's state with the archived binlogs, then compares all
 * databases and accounts. This runs in rounds, each with a new snapshot of the replica. A table
 * that matched in one round is not read again.
 * @throws Problem if the backup and the replica differ
 */
export async function verifyBackup(options: VerifyOptions): Promise<void> {
  const equal = new Set<string>();
  let fewest = Infinity;
  let tries = 0;
  for (;;) {
    const remaining = await compare(options, equal);
    const left = remaining === undefined ? Infinity : Object.values(remaining).flat().length;
    if (left === 0) return;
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
 * Runs one comparison round.
 * @param equal the tables that have already matched; this round adds to the set
 * @returns undefined if the replica lags behind the restored backup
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
    const [fingerprint = 'unreadable'] = await Promise.all([
      tableFingerprint(server.query, table),
      checkTable(server, table),
    ]);
    restored.set(what, fingerprint);
    if (restored.get(what) === fingerprints.get(what)) equal.add(what);
  }
  return { different: differences(fingerprints, restored), unread };
}

/**
 * Computes fingerprints of a replica's data. Stops early during a failover, so that the reads do
 * not delay the failover.
 */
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

async function checkTable({ query }: PrivateMysqld, { path, engine }: Table): Promise<void> {
  if (engine !== 'InnoDB') return;
  const rows = await query(`CHECK TABLE ${path}`);
  const status = rows.find((row) => row['Msg_type'] === 'status')?.['Msg_text'];
  if (status === 'OK') return;
  throw new Problem(
    `Backup verification failed: CHECK TABLE reports that ${listed([path])} is ` +
      `corrupt (${String(status)}). The backup is discarded and retried.`,
    { code: 'BACKUP_CORRUPT' },
  );
}

/** Waits until the archive contains `wanted`. Throws if archiving stops making progress. */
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
 * Applies archived binlogs to the restored backup, up to the replica's GTID set `wanted`.
 * @returns false if the backup is already ahead of `wanted`, because the replica lags behind the
 * member from which the backup was cloned
 */
async function catchUp(options: VerifyOptions, wanted: GtidSet): Promise<boolean> {
  const { server, directory, archive, report, signal } = options;
  await archived(options, wanted);
  const place = { ...options, directory: directory.root };
  const paths = await gatherBinlogs(place, await executedOn(server));
  const { catalog } = archive;
  const undone = parseGtidSet(catalog.undone);
  const all = union(wanted, undone);
  const binlogs = await cutBinlogs(paths, (transaction) => !holds(all, transaction));
  const executed = await replay({ server, directory, binlogs, catalog, undone, signal, report });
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
