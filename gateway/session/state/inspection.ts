import type { Backend } from '../../members/backend.ts';
import { INSPECT } from '../../procedures/inspection.ts';
import { STATUS } from '../../protocol/constants.ts';
import {
  EMPTY_INVENTORY,
  MAX_BYTES,
  MAX_VARIABLES,
  RESERVED,
  TEMPORARY_TABLE,
  userVariable,
  type Inventory,
  type UserVariable,
} from './inventory.ts';
import { asBytes, select, type Row } from './select.ts';

/** Printable ASCII names, which mean the same in every client character set. */
const PLAIN_NAME = /^[ -_a-~]+$/;
const PLAIN_ROLE = /^[ -~]+$/;

const UNSIGNED_FLAG = 32;
const FACTS = asBytes(
  'JSON_ARRAY(CONVERT(CURRENT_ROLE() USING utf8mb4), @@collation_connection, CONVERT(LAST_INSERT_ID() USING ascii), FOUND_ROWS())',
);

/** A session's state, as read from its member between two of the client's commands. */
export interface Inspection extends Facts {
  readonly inventory: Inventory;
  /** False if only some user variables were read, and the rest of the inventory is the earlier one. */
  readonly isComplete: boolean;
  /** Whether the `session_track_*` variables still have the gateway's values. */
  readonly isTracked: boolean;
  /** The value of the expression for the session's commits, if one was given. */
  readonly commits?: string | undefined;
}

/** The result of {@link FACTS}. */
interface Facts {
  readonly role: string;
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

function factsIn(json: Buffer | undefined): Facts | undefined {
  if (json === undefined) return undefined;
  const values = JSON.parse(String(json)) as readonly unknown[];
  const [role = '', collation = '', lastInsertId = '', foundRows = ''] = values.map(String);
  return /^\d+$/.test(lastInsertId) ? { role, collation, lastInsertId, foundRows } : undefined;
}

/** The four columns from which {@link variablesIn} reads a user variable. */
function columnsOf(name: string): readonly string[] {
  const it = `@\`${name}\``;
  return [it, ...[it, `COLLATION(${it})`, `JSON_ARRAY(${it} * 1e0)`].map(asBytes)];
}

function variablesIn(
  { definitions, values }: Row,
  names: readonly string[],
): Inventory['variables'] | undefined {
  const variables = new Map<string, UserVariable>();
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
  const holding = (held: string, isHeldByValue = false): Inventory => ({
    ...EMPTY_INVENTORY,
    held,
    isHeldByValue,
  });
  // Null means that the Performance Schema does not show this session's state. It cannot mean "no
  // variables", because the gateway sets user variables in every session.
  if (report.hasLocks === null || report.variables === null)
    return holding('state that the Performance Schema does not show');
  if (report.hasTemporaryTables !== 0) return holding(TEMPORARY_TABLE);
  if (report.hasLocks !== 0) return holding('a named lock or a lock on the instance');
  if (!PLAIN_ROLE.test(role)) return holding('a role whose name is not printable ASCII');
  const own = report.variables.filter(([name]) => !name.startsWith(RESERVED));
  if (own.length > MAX_VARIABLES) return holding(`over ${MAX_VARIABLES} user variables`);
  const names = own.map(([name]) => name);
  if (!names.every((name) => PLAIN_NAME.test(name)))
    return holding('a user variable whose name is not printable ASCII, or has a backtick');
  if (own.reduce((sum, [, bytes]) => sum + bytes, 0) > MAX_BYTES)
    return holding(`over ${MAX_BYTES / 1024} KiB in user variables`, true);
  if (names.length === 0) return { ...EMPTY_INVENTORY, role };
  const variables = variablesIn(await select(backend, names.flatMap(columnsOf)), names);
  return variables ? { variables, role } : holding('an unreadable user variable', true);
}

/**
 * Reads some user variables again, with the side effects of {@link inspect}.
 * @param before the inventory, which must be correct except for these variables
 * @param names variables that exist
 * @returns undefined if only a complete inspection can tell the session's state
 * @throws ConnectionLost
 */
export async function inspectVariables(
  backend: Backend,
  before: Inventory,
  names: readonly string[],
): Promise<Inspection | undefined> {
  const sizes = names.map((name) => `IFNULL(LENGTH(@\`${name}\`), 0)`);
  const row = await select(backend, [...names.flatMap(columnsOf), FACTS], {
    unless: `${sizes.join(' + ')} > ${MAX_BYTES}`,
  });
  const [read, facts] = [variablesIn(row, names), factsIn(row.values.at(-1))];
  if (read === undefined || facts === undefined) return undefined;
  const variables = new Map(before.variables);
  for (const [key, variable] of read) variables.set(key, variable);
  const total = variables.values().reduce((sum, { bytes }) => sum + bytes, 0);
  if (variables.size > MAX_VARIABLES || total > MAX_BYTES) return undefined;
  return { inventory: { ...before, variables }, isComplete: false, isTracked: true, ...facts };
}

/**
 * Reads a session's locks, temporary tables, roles and user variables. As a side effect, clears the
 * session's warnings and sets `ROW_COUNT()` to 0.
 * @param status the session's status flags
 * @param mayCommit false if a COMMIT would discard state that was set up for the next transaction:
 * savepoints, or SET TRANSACTION characteristics
 * @param commitsSql an expression that is also read, unless the inspection must commit afterward
 * @returns undefined if the member refuses the inspection
 * @throws ConnectionLost or ServerError if communication with the member fails
 */
export async function inspect(
  backend: Backend,
  status: number,
  mayCommit: boolean,
  commitsSql = 'NULL',
): Promise<Inspection | undefined> {
  const isOpen = (status & STATUS.inTransaction) !== 0;
  const row = await select(backend, [asBytes('@holdfast.report'), FACTS, asBytes(commitsSql)], {
    first: `SET @holdfast.report = ${INSPECT}(${isOpen || mayCommit})`,
  });
  // End any transaction that the inspection itself began. The inspection drops a temporary table of
  // its own, which begins a transaction if autocommit is off.
  const hasBegun = !isOpen && (row.status & STATUS.inTransaction) !== 0;
  if (hasBegun) await backend.query('COMMIT');
  const [json, facts] = [row.values[0], factsIn(row.values[1])];
  if (json === undefined || facts === undefined) return undefined;
  const report = JSON.parse(String(json)) as Report;
  const inventory = await readInventory(backend, report, facts.role);
  const commits = hasBegun ? undefined : row.values[2]?.toString('latin1');
  return { inventory, isComplete: true, isTracked: report.isTracked === 1, commits, ...facts };
}
