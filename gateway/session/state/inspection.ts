import { ConnectionLost } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { INSPECT } from '../../procedures/inspection.ts';
import { COM, ERRNO, STATUS } from '../../protocol/constants.ts';
import { Fields, queryPacket } from '../../protocol/packets.ts';
import { readResponse, type Response } from '../../protocol/response.ts';
import {
  EMPTY_INVENTORY,
  TEMPORARY_TABLE,
  userVariable,
  type Inventory,
  type UserVariable,
} from './inventory.ts';

/** Limits on the user variables that the gateway restores for one session. */
const MAX_VARIABLES = 256;
const MAX_BYTES = 256 * 1024;
/** Printable ASCII names, which mean the same in every client character set. */
const PLAIN_NAME = /^[ -_a-~]+$/;
const PLAIN_ROLE = /^[ -~]+$/;

const NULL_VALUE = 0xfb;
const UNSIGNED_FLAG = 32;

/** A session's state, as read from its member between two of the client's commands. */
export interface Inspection {
  readonly inventory: Inventory;
  /** Whether the `session_track_*` variables still have the gateway's values. */
  readonly isTracked: boolean;
  readonly lastInsertId: string;
  readonly foundRows: string;
  readonly collation: string;
}

/** The result of {@link INSPECT}. */
interface Report {
  readonly hasTemporaryTables: number;
  readonly hasLocks: number | null;
  readonly variables: readonly (readonly [name: string, bytes: number])[] | null;
  readonly isTracked: number;
}

interface Row {
  readonly definitions: readonly Buffer[];
  /** The row's values, with undefined for NULL. Empty if a statement failed. */
  readonly values: readonly (Buffer | undefined)[];
  readonly status: number;
}

/** Casts to binary, to avoid the conversion to `character_set_results`. */
const asBytes = (expression: string): string => `CAST(${expression} AS BINARY)`;

/**
 * Selects one row without changing the client's `FOUND_ROWS()`. Any SELECT that completes would
 * overwrite that value, so the query deliberately fails after sending the row.
 */
function select(backend: Backend, columns: readonly string[], first?: string): Promise<Row> {
  return readRow(backend, columns, [
    ...(first === undefined ? [] : [first]),
    `SELECT /*+ SET_VAR(sql_buffer_result = OFF) */ ${columns.join(', ')}
      FROM (VALUES ROW(0), ROW(1000)) AS holdfast (n) WHERE EXP(n) LIMIT 2`,
  ]);
}

/**
 * Like {@link select}, but uses a UNION instead of a derived table, because MySQL refuses derived
 * tables after `XA END`. Returns raw bytes, because a UNION changes data types.
 */
export async function selectBytes(backend: Backend, column: string): Promise<Buffer | undefined> {
  const sql = `SELECT /*+ SET_VAR(sql_buffer_result = OFF) */ ${column}
    UNION ALL SELECT EXP(1000 + CONNECTION_ID()) LIMIT 2`;
  return (await readRow(backend, [column], [sql])).values[0];
}

/**
 * Runs the queries, and reads one row.
 * @param queries the last query must return the row and then fail, as in {@link select}
 */
async function readRow(
  backend: Backend,
  columns: readonly string[],
  queries: readonly string[],
): Promise<Row> {
  const statements = [...queries, 'SET @holdfast.report = NULL'];
  backend.send(statements.map(queryPacket));
  const responses: Response[] = [];
  for (const _ of statements)
    responses.push(await readResponse(backend, { type: COM.query, status: 0 }));
  if (responses.some(({ error }) => error?.errno === ERRNO.serverShutdown))
    throw new ConnectionLost();
  const packets = responses.splice(-2, 1)[0]?.packets.payloads() ?? [];
  const [row, end] = packets.slice(columns.length + 2);
  const status = responses.at(-1)?.status ?? 0;
  if (row === undefined || end === undefined || responses.some(({ error }) => error))
    return { definitions: [], values: [], status };
  const fields = new Fields(row);
  const values = columns.map(() => {
    if (row[fields.offset] !== NULL_VALUE) return fields.string();
    fields.skip(1);
    return undefined;
  });
  return { definitions: packets.slice(1), values, status };
}

async function readVariables(
  backend: Backend,
  names: readonly string[],
): Promise<Inventory['variables'] | undefined> {
  const variables = new Map<string, UserVariable>();
  if (names.length === 0) return variables;
  const columns = names
    .map((name) => `@\`${name}\``)
    .map((it) => [it, ...[it, `COLLATION(${it})`, `JSON_ARRAY(${it} * 1e0)`].map(asBytes)]);
  const { definitions, values } = await select(backend, columns.flat());
  for (const [index, name] of names.entries()) {
    const definition = definitions[4 * index];
    if (definition === undefined) return undefined;
    const [, bytes, collation, json] = values.slice(4 * index, 4 * index + 4);
    const variable = userVariable(name, {
      column: definition.readUInt8(definition.length - 6),
      isUnsigned: (definition.readUInt16LE(definition.length - 5) & UNSIGNED_FLAG) !== 0,
      bytes,
      collation: String(collation),
      double: String(json).slice(1, -1),
    });
    if (variable === undefined) return undefined;
    variables.set(name.toLowerCase(), variable);
  }
  return variables;
}

async function readInventory(backend: Backend, report: Report, role: string): Promise<Inventory> {
  const holding = (held: string): Inventory => ({ ...EMPTY_INVENTORY, held });
  // Null means that the Performance Schema does not show this session's state. It cannot mean "no
  // variables", because the gateway sets user variables in every session.
  if (report.hasLocks === null || report.variables === null)
    return holding('state that the Performance Schema does not show');
  if (report.hasTemporaryTables !== 0) return holding(TEMPORARY_TABLE);
  if (report.hasLocks !== 0) return holding('a named lock or a lock on the instance');
  if (!PLAIN_ROLE.test(role)) return holding('a role whose name is not ASCII');
  const own = report.variables.filter(([name]) => !name.startsWith('holdfast.'));
  if (own.length > MAX_VARIABLES || own.reduce((sum, [, bytes]) => sum + bytes, 0) > MAX_BYTES)
    return holding(`over ${MAX_VARIABLES} user variables, or over ${MAX_BYTES / 1024} KiB in them`);
  const names = own.map(([name]) => name);
  if (!names.every((name) => PLAIN_NAME.test(name)))
    return holding('a user variable whose name is not ASCII');
  const variables = await readVariables(backend, names);
  return variables === undefined ? holding('an unreadable user variable') : { variables, role };
}

/**
 * Reads a session's locks, temporary tables, roles and user variables. As a side effect, clears the
 * session's warnings and sets `ROW_COUNT()` to 0.
 * @param status the session's status flags
 * @param mayCommit false if a COMMIT would discard state that was set up for the next transaction:
 * savepoints, or SET TRANSACTION characteristics
 * @returns undefined if the member refuses the inspection
 * @throws ConnectionLost or ServerError if communication with the member fails
 */
export async function inspect(
  backend: Backend,
  status: number,
  mayCommit: boolean,
): Promise<Inspection | undefined> {
  const isOpen = (status & STATUS.inTransaction) !== 0;
  const facts =
    'CONVERT(CURRENT_ROLE() USING utf8mb4), @@collation_connection, CONVERT(LAST_INSERT_ID() USING ascii), FOUND_ROWS()';
  const row = await select(
    backend,
    ['@holdfast.report', `JSON_ARRAY(${facts})`].map(asBytes),
    `SET @holdfast.report = ${INSPECT}(${isOpen || mayCommit})`,
  );
  // End any transaction that the inspection itself began. The inspection drops a temporary table of
  // its own, which begins a transaction if autocommit is off.
  if (!isOpen && row.status & STATUS.inTransaction) await backend.query('COMMIT');
  const [report, others] = row.values.map((value): unknown => value && JSON.parse(String(value)));
  if (report === undefined || !Array.isArray(others)) return undefined;
  const [role = '', collation = '', lastInsertId = '', foundRows = ''] = others.map(String);
  if (!/^\d+$/.test(lastInsertId)) return undefined;
  const inventory = await readInventory(backend, report as Report, role);
  const isTracked = (report as Report).isTracked === 1;
  return { inventory, isTracked, lastInsertId, foundRows, collation };
}
