import { tmpdir } from 'node:os';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { Problem } from '../../../common/errors/problem.ts';
import { freeBytes } from '../../../common/system/directories.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';

/* Bulk data that the server generates itself, so that it loads quickly. */

const TABLES = 4;
/** The space that one row takes. Four rows fit into an InnoDB page of 16 KiB. */
const ROW_BYTES = 4096;
const BATCH_ROWS = 1000;
/** The number of batches between waits for the replicas. Waiting keeps their relay logs small. */
const WAIT_EVERY = 8;

/**
 * Builds the INSERT for one batch. Each row has 1,000 random bytes, which cannot be compressed or
 * deduplicated, and 2,700 bytes of repetitive text.
 */
const insertInto = (table: number): string => `INSERT INTO bulk.t${table} (noise, text)
  WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${BATCH_ROWS})
  SELECT RANDOM_BYTES(1000), REPEAT(UUID(), 75) FROM n`;

/**
 * InnoDB settings that reduce disk writes while the test data is loaded. Loading is not part of the
 * measurement.
 */
const FOR_LOADING = { innodb_doublewrite: 'DETECT_ONLY', innodb_redo_log_capacity: 2 ** 30 };

/**
 * Applies the InnoDB settings in {@link FOR_LOADING}.
 * @returns a function that restores the previous settings
 */
async function tuneForLoading(sql: Connection): Promise<() => Promise<void>> {
  const set = async (values: object): Promise<void> => {
    for (const pair of Object.entries(values)) await sql.query('SET GLOBAL ?? = ?', pair);
  };
  const columns = Object.keys(FOR_LOADING).map((name) => `@@global.${name} AS ${name}`);
  const [[before = {}]] = await sql.query<RowDataPacket[]>(`SELECT ${columns.join()}`);
  await set(FOR_LOADING);
  return () => set(before);
}

/**
 * The disk space that the benchmark needs. `perByte` is a multiple of the data size, and covers
 * three members, one extra copy, the binary logs and the backup repository.
 */
const SPACE = { perByte: 6, bytes: 4e9 };

/**
 * Checks the free disk space.
 * @throws Problem if the temporary directory has no room for a stack with `gigabytes` of data
 */
export function requireSpace(gigabytes: number): void {
  const needed = gigabytes * 1e9 * SPACE.perByte + SPACE.bytes;
  if (freeBytes(tmpdir()) < needed) {
    throw new Problem(
      `The benchmark needs ${Math.ceil(needed / 1e9)} GB in ${tmpdir()}. Free disk space, set ` +
        'TMPDIR, or lower --gigabytes.',
      { code: 'DISK_FULL' },
    );
  }
}

interface Context {
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Creates the database `bulk` and fills its tables to about `bytes` of InnoDB pages. */
export async function insertBulk(
  primary: Connection,
  bytes: number,
  { signal, say }: Context,
  members: readonly Connection[] = [],
): Promise<void> {
  await primary.query('CREATE DATABASE bulk');
  for (let table = 0; table < TABLES; table += 1) {
    await primary.query(`CREATE TABLE bulk.t${table}
        (id INT PRIMARY KEY AUTO_INCREMENT, noise VARBINARY(1000), text VARCHAR(2700))`);
  }
  const batches = Math.ceil(bytes / ROW_BYTES / BATCH_ROWS);
  for (let batch = 1; batch <= batches; batch += 1) {
    signal.throwIfAborted();
    await primary.query(insertInto(batch % TABLES));
    if (batch % WAIT_EVERY === 0 || batch === batches) await replicated(primary, members);
    if (batch % 100 === 0) say(`inserted ${Math.round((100 * batch) / batches)} %`);
  }
}

/** Runs {@link insertBulk} on a stack. */
export async function fill(stack: Stack, bytes: number, context: Context): Promise<void> {
  const primary = await stack.root(await primaryOf(stack, context.signal));
  const members = await Promise.all(stack.memberNames.map((name) => stack.root(name)));
  try {
    const resets = await Promise.all(members.map(tuneForLoading));
    await insertBulk(primary, bytes, context, members);
    await Promise.all(resets.map((reset) => reset()));
  } finally {
    for (const sql of [primary, ...members]) sql.destroy();
  }
}

const APPLIED_SECONDS = 300;

/** Waits until the members have applied all transactions of the primary. */
export async function replicated(
  primary: Connection,
  members: readonly Connection[],
): Promise<void> {
  const [[row]] = await primary.query<RowDataPacket[]>('SELECT @@global.gtid_executed AS gtids');
  for (const sql of members) {
    const [[waited]] = await sql.query<RowDataPacket[]>(
      'SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS timedOut',
      [row?.['gtids'], APPLIED_SECONDS],
    );
    if (waited?.['timedOut'] !== 0) throw new Error('A replica stopped applying transactions.');
  }
}
