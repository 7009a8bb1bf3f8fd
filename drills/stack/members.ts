import type { Connection, RowDataPacket } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { DATABASE, OPERATOR_DATABASE } from '../../common/names.ts';
import { rowsFingerprint } from '../../common/servers/mysql/fingerprints/row-fingerprint.ts';
import type { DrillContext } from '../scenario.ts';
import { untilEffect, type StackUnderTest } from './under-test.ts';

/** The database of the sysbench drill. */
export const SYSBENCH_DATABASE = 'holdfast_sysbench';
/** The database of the gateway drills. */
export const GATEWAY_DATABASE = 'drill';
/** The database that a `Fleet` (a drill's many SQL clients) writes to. */
export const FLEET_DATABASE = 'holdfast_fleet';
/** The database of the SQL clients of `holdfast chaos`. */
export const CHAOS_DATABASE = 'holdfast_chaos';
const COMPARED = [
  DATABASE,
  OPERATOR_DATABASE,
  SYSBENCH_DATABASE,
  GATEWAY_DATABASE,
  FLEET_DATABASE,
  CHAOS_DATABASE,
];

/** Timeout for finding the primary. It allows for a failover in progress. */
const PRIMARY_MS = 20_000;

/** The name of the current primary. @throws Error when there is none for 20 seconds */
export async function primaryOf(stack: StackUnderTest, signal: AbortSignal): Promise<string> {
  const wait = { what: 'A promotion', timeoutMs: PRIMARY_MS, everyMs: 100, signal };
  return await until(wait, async () => (await stack.operator(signal))?.primary ?? null);
}

/** Waits until another member is the primary. @returns a sentence that names the new primary */
export const primaryMovedFrom = (
  { stack, signal }: Pick<DrillContext, 'stack' | 'signal'>,
  name: string,
  everyMs = 50,
): Promise<string> =>
  untilEffect(`A failover from ${name}`, { signal, everyMs }, async () => {
    const operator = await stack.operator(signal);
    if (operator === null || operator.primary === null || operator.primary === name) return null;
    return `${operator.primary} is the primary, epoch ${operator.epoch ?? '?'}.`;
  });

/** MySQL servers that should have the same data. */
export type Copies = Pick<StackUnderTest, 'memberNames' | 'sql'>;

/** Runs `use` with a new session on a member, and then closes the session. */
export async function withSql<T>(
  stack: Copies,
  name: string,
  use: (sql: Connection) => Promise<T>,
): Promise<T> {
  const sql = await stack.sql(name);
  try {
    return await use(sql);
  } finally {
    sql.destroy();
  }
}

/** Evaluates an SQL expression such as `@@server_uuid` on a member, as text without whitespace. */
export const valueOn = (stack: StackUnderTest, name: string, expression: string): Promise<string> =>
  withSql(stack, name, (sql) => valueIn(sql, expression));

async function valueIn(sql: Connection, expression: string): Promise<string> {
  const [[row]] = await sql.query<RowDataPacket[]>(`SELECT ${expression} AS value`);
  return String(row?.['value']).replaceAll(/\s/g, '');
}

/** A summary of a member's data, for comparing members. */
export interface Contents {
  readonly name: string;
  /** The member's `gtid_executed`. */
  readonly executed: string;
  /** The fingerprints of the rows, by table name. */
  readonly checksums: Readonly<Record<string, string>>;
}

/** Describes how each member's data differs from that of the first member. */
export function differencesOf([first, ...others]: readonly Contents[]): readonly string[] {
  if (first === undefined) return [];
  return others.flatMap(({ name, executed, checksums }) => {
    if (executed !== first.executed) {
      return [
        `${name} has the executed GTID set ${executed}, but ${first.name} has ${first.executed}.`,
      ];
    }
    const tables = new Set([...Object.keys(first.checksums), ...Object.keys(checksums)]);
    return [...tables]
      .filter((table) => first.checksums[table] !== checksums[table])
      .map((table) => `${table} differs between ${first.name} and ${name}.`);
  });
}

/** Waits until all members have equal data. @returns the differences that remain at the timeout */
export async function differences(
  stack: Copies,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  let last: readonly string[] = [];
  await until({ what: 'Convergence of all members', timeoutMs, everyMs: 250, signal }, async () => {
    last = ['The members could not be compared.'];
    last = differencesOf(
      await Promise.all(stack.memberNames.map((name) => contentsOf(stack, name))),
    );
    return last.length === 0 ? true : null;
  }).catch(() => signal.throwIfAborted());
  return last;
}

const contentsOf = (stack: Copies, name: string): Promise<Contents> =>
  withSql(stack, name, async (sql) => {
    const executed = await valueIn(sql, '@@global.gtid_executed');
    const [tables] = await sql.query<RowDataPacket[]>(
      `SELECT table_schema AS db, table_name AS name FROM information_schema.tables
      WHERE table_schema IN (?) AND table_type = 'BASE TABLE'`,
      [COMPARED],
    );
    const reader = { query: async (text: string) => (await sql.query<RowDataPacket[]>(text))[0] };
    const checksums: Record<string, string> = {};
    for (const row of tables) {
      const table = { database: String(row['db']), name: String(row['name']) };
      checksums[`${table.database}.${table.name}`] = await rowsFingerprint(reader, table);
    }
    if ((await valueIn(sql, '@@global.gtid_executed')) !== executed) {
      throw new Error(`${name} committed a transaction while its tables were being checksummed.`);
    }
    return { name, executed, checksums };
  });
