import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { type GtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { type Member, Pool } from '../../../common/mysql-client/connections/connections.ts';
import { classify } from '../../../common/mysql-client/errors.ts';
import { waitersOf } from '../../../common/mysql/waiters.ts';
import { OPERATOR_DATABASE, USERS } from '../../../common/names.ts';
import {
  type Fingerprints,
  type Query,
  catalogFingerprints,
  describe,
  listed,
  tableFingerprint,
  tablesOf,
} from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import type { Access } from './members.ts';

/* Read-only queries that inspect all databases of a running member. */

/** The member to inspect and the credentials to connect with. */
export interface Inspection {
  readonly member: Member;
  readonly access: Omit<Access, 'service'>;
  /** Aborting also kills the statement that is running on the member. */
  readonly signal: AbortSignal;
}

const KILL_MS = 2000;

/**
 * Runs `work` in a session of the replication account. Letting that account read tables exposes
 * nothing new, because the account can already copy all data with CLONE.
 */
export async function inspect<T>(
  { member, access: { replication: password, encryption }, signal }: Inspection,
  work: (query: Query, id: number) => Promise<T>,
): Promise<T> {
  const pool = new Pool({ member, user: USERS.replication, password, encryption }, { size: 1 });
  let id: unknown;
  try {
    return await pool.use(signal, async (session) => {
      const query: Query = async (sql) => (await session.send(sql)).sets[0] ?? [];
      id = (await query('SELECT CONNECTION_ID() AS id'))[0]?.['id'];
      return work(query, Number(id));
    });
  } catch (error) {
    // Kill the session, because mysqld would continue a table scan after the disconnect and
    // keep its metadata lock.
    if (signal.aborted && id !== undefined) {
      await pool.run('KILL ?', [id], { deadlineMs: KILL_MS }).catch(() => undefined);
    }
    throw error;
  } finally {
    pool.close();
  }
}

const SIZE = 'SELECT SUM(DATA_LENGTH + INDEX_LENGTH) AS bytes FROM information_schema.TABLES';

/** Estimates the total size of all tables, in bytes. */
export const sizeOf = (inspection: Inspection): Promise<number> =>
  inspect(inspection, async (query) => {
    // Bypass the statistics cache, which by default keeps table sizes for a day.
    await query('SET information_schema_stats_expiry = 0');
    return Number((await query(SIZE))[0]?.['bytes'] ?? 0);
  });

/** The configurable settings in which the recipient of a CLONE must match its donor. */
interface DonorSettings {
  /** Whether the member has `lower_case_table_names = 1`. */
  readonly lowerCaseNames: boolean;
  /** `collation_server`, which implies `character_set_server`. */
  readonly collation: string;
  readonly fileCharacterSet: string;
}

export const readDonorSettings = (inspection: Inspection): Promise<DonorSettings> =>
  inspect(inspection, async (query) => {
    const [row] = await query(`SELECT @@lower_case_table_names AS names,
      @@global.collation_server AS collation, @@global.character_set_filesystem AS files`);
    return {
      lowerCaseNames: Number(row?.['names']) === 1,
      collation: String(row?.['collation']),
      fileCharacterSet: String(row?.['files']),
    };
  });

/**
 * Checks that only InnoDB tables have rows, because CLONE does not copy the rows of other engines.
 * Comparing the backup with a replica may not reveal that loss, because a replica that was cloned
 * lacks the same rows.
 * @throws Problem if the member has rows in a table with another engine
 */
export const checkEngines = (inspection: Inspection): Promise<void> =>
  inspect(inspection, async (query) => {
    const found: string[] = [];
    for (const { path, engine } of await tablesOf(query)) {
      const rows = engine === 'InnoDB' ? [] : await query(`SELECT 1 FROM ${path} LIMIT 1`);
      if (rows.length > 0) found.push(`${path} (${engine})`);
    }
    if (found.length === 0) return;
    throw new Problem(
      `Cannot back up ${listed(found)} on ${inspection.member.name}: full backups ` +
        'include only InnoDB tables. Convert each table with ALTER TABLE … ENGINE=InnoDB. ' +
        'The backup is retried automatically.',
      { code: 'BACKUP_FAILED' },
    );
  });

/** A member's GTID set and data fingerprints, read in one consistent snapshot. */
export interface Snapshot {
  readonly executed: GtidSet;
  /** The fingerprints of all objects except skipped and unread tables. */
  readonly fingerprints: Fingerprints;
  /** Tables that were not read because of concurrent DDL, or because the snapshot ended first. */
  readonly unread: readonly string[];
}

/** Options for {@link snapshotOf}. */
export interface SnapshotOptions {
  /** Tables to leave out, by their keys in {@link Fingerprints}. */
  readonly skipped?: ReadonlySet<string>;
  /** Called periodically. Returning true ends the snapshot early. */
  readonly mustGiveWay?: () => boolean;
  readonly report?: (done: number, total: number) => void;
}

/**
 * After this long, no further table is checksummed in the same consistent snapshot, because an open
 * snapshot blocks InnoDB's undo log purge.
 */
const SNAPSHOT_MS = 300_000;
const WATCH_EVERY_MS = 250;

/**
 * Computes fingerprints of a member's data in one consistent snapshot. The snapshot ends early if
 * replicated DDL is waiting for the table being read, because the waiting DDL blocks replication
 * and all readers of the table.
 */
export async function snapshotOf(
  inspection: Inspection,
  { skipped = new Set(), mustGiveWay = () => false, report }: SnapshotOptions = {},
): Promise<Snapshot> {
  const over = new AbortController();
  const watched = { ...inspection, signal: AbortSignal.any([inspection.signal, over.signal]) };
  const read = new Map<string, string>();
  let begun: { readonly executed: GtidSet; readonly tables: readonly string[] } | undefined;
  const readAll = async (query: Query, id: number): Promise<void> => {
    // Statement digests tell holdfast's statements from the applications' by their database.
    await query(`USE ${OPERATOR_DATABASE}`);
    const executed = await beginSnapshot(query);
    const endMs = performance.now() + SNAPSHOT_MS;
    await query('SAVEPOINT unlocked');
    for (const [what, digest] of await catalogFingerprints(query)) read.set(what, digest);
    const all = await tablesOf(query);
    const tables = all.filter((table) => !skipped.has(describe(table)));
    begun = { executed, tables: tables.map(describe) };
    // End the snapshot as soon as it blocks replication. If the query that detects blocking fails,
    // end the snapshot too, because blocking would then go unnoticed.
    void untilInTheWay(watched, id, mustGiveWay)
      .catch(() => undefined)
      .then(() => over.abort());
    for (const [index, table] of tables.entries()) {
      report?.(all.length - tables.length + index, all.length);
      const fingerprint = await tableFingerprint(query, table);
      if (fingerprint !== undefined) read.set(describe(table), fingerprint);
      // Releases the table's metadata lock.
      await query('ROLLBACK TO unlocked');
      if (performance.now() > endMs) return;
    }
  };
  try {
    await inspect(watched, readAll);
  } catch (error) {
    inspection.signal.throwIfAborted();
    // A member that restarts also only ends the snapshot early.
    if (!over.signal.aborted && classify(error) !== 'leaving') throw error;
  } finally {
    over.abort();
  }
  const { executed = new Map(), tables = [] } = begun ?? {};
  return { executed, fingerprints: new Map(read), unread: tables.filter((one) => !read.has(one)) };
}

const untilInTheWay = (
  watched: Inspection,
  id: number,
  mustGiveWay: () => boolean,
): Promise<void> =>
  inspect(watched, async (query) => {
    do await sleep(WATCH_EVERY_MS, undefined, { signal: watched.signal });
    while (!mustGiveWay() && (await query(waitersOf([id]))).length === 0);
  });

/** Starts a consistent snapshot and returns its GTID set. Retries if a commit intervenes. */
async function beginSnapshot(query: Query): Promise<GtidSet> {
  await query("SET transaction_isolation = 'REPEATABLE-READ'");
  for (;;) {
    const [row] = await query(`SET @before = @@global.gtid_executed;
      START TRANSACTION WITH CONSISTENT SNAPSHOT;
      SELECT @@global.gtid_executed AS executed, CAST(@before AS CHAR) AS earlier`);
    if (row?.['executed'] === row?.['earlier']) return parseGtidSet(String(row?.['executed']));
  }
}
