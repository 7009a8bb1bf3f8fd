import { HEADER, AT, integerAt } from './format.ts';

/** A statement in a binary log, and the session that ran it. */
export interface QueryEvent {
  /** The statement as latin1, one character per byte. */
  readonly sql: string;
  /** The default database, or ''. */
  readonly database: string;
  readonly threadId: number;
  /** Nonzero if the statement failed after making changes. */
  readonly errno: number;
  /** Session variables with numeric values. Character sets and collations are IDs. */
  readonly variables: Readonly<Record<string, number>>;
  /** Seconds since 1970, with a fraction. */
  readonly timestamp: string;
  /** The session's time zone. MySQL logs it only for a statement that used the time zone. */
  readonly timeZone: string | undefined;
  /** The user and host of `CURRENT_USER`, if the statement has used it. */
  readonly invoker: readonly string[];
  /** The databases that the statement changed; empty if unknown. */
  readonly changedDatabases: readonly string[];
  /**
   * Whether the statement was logged as atomic DDL. For a table, this means that its engine is
   * InnoDB.
   */
  readonly isAtomic: boolean;
  /** Whether the statement used a temporary table. */
  readonly isThreadSpecific: boolean;
  /** The session's `sql_auto_is_null`. */
  readonly isAutoNull: boolean;
}

/** Offsets in the event's body. */
const FIELD = { databaseLength: 8, errno: 9, statusLength: 11, status: 13 } as const;
const CODE = { flags: 0, timeZone: 5, invoker: 11, databases: 12, microseconds: 13, xid: 17 };
const AUTO_IS_NULL = 1 << 14;
const NO_FOREIGN_KEY_CHECKS = 1 << 26;
const THREAD_SPECIFIC = 1 << 2;
const TOO_MANY_DATABASES = 254;
const listedDatabases = (count: number): number => (count === TOO_MANY_DATABASES ? 0 : count);

/**
 * The layout of a Query event's numeric status variables, by type code. Each entry gives the size
 * of one value in bytes, and then the names of the session variables that the values represent, in
 * order.
 */
const NUMBERS: Readonly<Record<number, readonly [bytes: number, ...names: string[]]>> = {
  0: [4],
  1: [8, 'sql_mode'],
  3: [2, 'auto_increment_increment', 'auto_increment_offset'],
  4: [2, 'character_set_client', 'collation_connection', 'collation_server'],
  7: [2, 'lc_time_names'],
  8: [2],
  9: [8],
  13: [3],
  16: [1, 'explicit_defaults_for_timestamp'],
  17: [8],
  18: [2, 'default_collation_for_utf8mb4'],
  19: [1],
  20: [1, 'default_table_encryption'],
};
/**
 * Maps the code of each string status variable to the number of length-prefixed strings that it
 * contains.
 */
const STRINGS: Readonly<Record<number, number>> = { 5: 1, 6: 1, 11: 2 };
/** Default values, which MySQL omits from the event. */
const IMPLIED = { auto_increment_increment: 1, auto_increment_offset: 1, lc_time_names: 0 };

/**
 * Parses a Query event's status variables. Stops at an unknown code, as a MySQL replica does. No
 * known variable is missed, because MySQL writes newer codes last.
 */
function readStatus<Bytes extends Uint8Array>(bytes: Bytes): ReadonlyMap<number, readonly Bytes[]> {
  const status = new Map<number, readonly Bytes[]>();
  let at = 0;
  const take = (length: number): Bytes => {
    if (length < 0 || at + length > bytes.length)
      throw new RangeError('A status variable of a Query event is incomplete');
    return bytes.subarray(at, (at += length)) as Bytes;
  };
  const byte = (): number => integerAt(take(1), 0, 1);
  while (at < bytes.length) {
    const code = byte();
    const read = (length: number, value: () => Bytes): unknown =>
      status.set(code, Array.from({ length }, value));
    const [size, ...names] = NUMBERS[code] ?? [];
    if (size !== undefined) read(names.length || 1, () => take(size));
    else if (STRINGS[code] !== undefined) read(STRINGS[code], () => take(byte()));
    else if (code === CODE.databases)
      read(
        listedDatabases(byte()),
        () => take(bytes.indexOf(0, at) + 1 - at).subarray(0, -1) as Bytes,
      );
    else break;
  }
  return status;
}

/** Locates the variable-length parts of a Query event's body, without copying or decoding them. */
export function splitQuery<Bytes extends Uint8Array>(
  body: Bytes,
): Readonly<Record<'status' | 'database' | 'sql', Bytes>> {
  const databaseAt = FIELD.status + integerAt(body, FIELD.statusLength, 2);
  const databaseEnd = databaseAt + integerAt(body, FIELD.databaseLength, 1);
  return {
    status: body.subarray(FIELD.status, databaseAt) as Bytes,
    database: body.subarray(databaseAt, databaseEnd) as Bytes,
    sql: body.subarray(databaseEnd + 1) as Bytes,
  };
}

/**
 * Whether a Query event's status variables include an XID, which marks atomic DDL. Each variable
 * has a numeric type code. An XID is ignored if a variable with a higher code precedes it, because
 * MySQL never writes that order.
 * @throws RangeError if the status variables are incomplete
 */
export const hasXid = (status: Uint8Array): boolean =>
  [...readStatus(status).keys()].find((code) => code >= CODE.xid) === CODE.xid;

const numberOf = (bytes?: Buffer): number => bytes?.readUIntLE(0, Math.min(bytes.length, 6)) ?? 0;

/**
 * Parses a binlog Query event.
 * @param event the event's header and body, without the checksum
 */
export function parseQueryEvent(event: Buffer): QueryEvent {
  const parts = splitQuery(event.subarray(HEADER));
  const status = readStatus(parts.status);
  const texts = (code: number): readonly string[] => status.get(code)?.map(String) ?? [];
  const number = (code: number): number => numberOf(status.get(code)?.[0]);
  const variables: Record<string, number> = {
    ...IMPLIED,
    foreign_key_checks: number(CODE.flags) & NO_FOREIGN_KEY_CHECKS ? 0 : 1,
  };
  for (const [code, values] of status)
    NUMBERS[code]?.slice(1).forEach((name, at) => (variables[name] = numberOf(values[at])));
  return {
    sql: parts.sql.toString('latin1'),
    database: parts.database.toString(),
    threadId: event.readUInt32LE(HEADER),
    errno: event.readUInt16LE(HEADER + FIELD.errno),
    variables,
    timestamp: `${event.readUInt32LE(0)}.${String(number(CODE.microseconds)).padStart(6, '0')}`,
    timeZone: texts(CODE.timeZone)[0],
    invoker: texts(CODE.invoker),
    changedDatabases: texts(CODE.databases),
    isAtomic: status.has(CODE.xid),
    isThreadSpecific: (event.readUInt16LE(AT.flags) & THREAD_SPECIFIC) !== 0,
    isAutoNull: (number(CODE.flags) & AUTO_IS_NULL) !== 0,
  };
}
