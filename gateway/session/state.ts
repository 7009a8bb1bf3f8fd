import type { Dialect } from '../../common/sql/tokenizer.ts';
import { SCHEMA_COLLATION, UNKNOWN_STATEMENT, type Statement } from '../decide/statement.ts';
import { SESSION_MARK } from '../procedures/sessions.ts';
import { ERRNO, STATUS } from '../protocol/constants.ts';
import type { Response } from '../protocol/response.ts';
import type { Entry } from './entry.ts';

/** Variables that apply once, or on which the gateway's own statements and tracking depend. */
const UNRESTORABLE =
  /^(?:session_track_|gtid_|pseudo_|rand_seed|rbr_)|^(?:timestamp|insert_id|identity|last_insert_id|sql_log_bin|completion_type|resultset_metadata|sql_auto_is_null)$/;

/** Drivers set these to their defaults. */
const HARMLESS = /^(?:sql_auto_is_null=OFF|completion_type=NO_CHAIN|resultset_metadata=FULL)$/;

/** A byte of their characters can look like a backslash, so statements cannot be classified. */
const UNSAFE_CHARACTER_SET = /^(?:big5|cp932|gb18030|gbk|sjis)$/;
const UNSAFE_COLLATIONS = new Set([1, 13, 28, 84, 87, 88, 95, 96, 248, 249, 250]);

/** The key of `SET NAMES … COLLATE` among the variables. */
const NAMES = 'names';
const CONNECTION = ['character_set_connection', 'collation_connection'];
const PARSING = [
  'sql_mode',
  'div_precision_increment',
  NAMES,
  'character_set_client',
  ...CONNECTION,
];
const MAX_LITERALS = 256;

function literalOf(name: string, value: Buffer): string {
  const text = value.toString('latin1');
  if (/^-?\d+(?:\.\d+)?$/.test(text)) return text;
  if (text === '' && name === 'character_set_results') return 'NULL';
  return `_utf8mb4 X'${value.toString('hex')}'`;
}

/** The part of a session that outlasts its transactions. */
export class SessionState {
  /** The server status flags. */
  status: number;
  schema: Buffer;
  /** Undefined: a statement may have changed it since the gateway last read it. */
  lastInsertId: string | undefined = '0';
  /** A failover has replaced it with 0, and the session is not known to have changed it since. */
  isLastInsertIdLost = false;
  /** The settings on which the meaning of a statement's text depends. */
  parsing: string;
  /** `stored`: a statement may have written `CONNECTION_ID()`. `lost`: it has changed since. */
  connectionId: 'unused' | 'stored' | 'lost' = 'unused';
  /** Each of these stays true for the rest of the session. */
  mayBeSerializable = false;
  mayLackGapLocks = false;
  hasRequestedReadWrite = false;
  dependsOnVersion = false;
  /** The values of `CONNECTION_ID()` that the client may know. */
  readonly #threadIds = new Set<number>();
  #sqlMode: string;
  #pin: string | undefined;
  #hasLockedTables = false;
  /** Assignments by name, in the order of their last change: one can reset another. */
  readonly #variables = new Map<string, string>();
  readonly #literals = new Map<string, string>();
  #nextTransaction = '';

  constructor(schema: Buffer, collation: number, entry: Entry) {
    this.status = entry.status;
    this.#sqlMode = entry.sqlMode;
    this.#noteIsolation(entry.isolation);
    if (entry.isPasswordExpired) this.pinTo('a password that had expired');
    this.schema = schema;
    this.parsing = this.#parsing();
    if (UNSAFE_COLLATIONS.has(collation)) this.pinTo('its character set');
  }

  get isInTransaction(): boolean {
    return (this.status & STATUS.inTransaction) !== 0;
  }

  /** Each statement is a transaction of its own, with the session's characteristics. */
  get isPlainAutocommit(): boolean {
    const isOn = (this.status & STATUS.autocommit) !== 0;
    return isOn && !this.isInTransaction && this.#nextTransaction === '';
  }

  /** What keeps the session from moving to another member. */
  get pin(): string | undefined {
    return this.#pin ?? (this.#hasLockedTables ? 'LOCK TABLES' : undefined);
  }

  dialectOn(version: number): Dialect {
    const hasEscapes = !(this.status & STATUS.noBackslashEscapes);
    return { hasEscapes, hasAnsiQuotes: this.#sqlMode.includes('ANSI_QUOTES'), version };
  }

  pinTo(reason: string): void {
    this.#pin ??= reason;
  }

  readonly isKnown = (name: string): boolean => this.#literals.has(name);

  /** Records the effects of a command. @returns whether it changed a setting */
  observe(statement: Statement | undefined, response: Response): boolean {
    const { status, tracked, error } = response;
    const { variables, schema, hasChanged, characteristics } = tracked;
    const earlier = this.isInTransaction ? '' : this.#nextTransaction;
    this.status = status;
    if (!this.isInTransaction) this.#nextTransaction = characteristics ?? earlier;
    if (characteristics !== undefined) this.#noteIsolation(characteristics);
    this.hasRequestedReadWrite ||= characteristics?.includes('READ WRITE') === true;
    if (statement !== undefined) this.#observeText(statement, response);
    if (hasChanged !== true && variables.length === 0 && schema === undefined) return false;

    const before = this.parsing;
    const hasSchemaCollation = this.#variables.get('collation_connection') === SCHEMA_COLLATION;
    if (hasSchemaCollation && schema?.equals(this.schema) === false) this.pinTo('its collation');
    if (schema === undefined && variables.some(([name]) => name.endsWith('_database')))
      this.pinTo('its collation');
    this.schema = schema ?? this.schema;
    // The values are the final ones, in no order, and a character set resets its collation.
    for (const [name, value] of variables) if (!isCollation(name)) this.#set(name, value);
    for (const [name, value] of variables) if (isCollation(name)) this.#set(name, value);
    if (statement?.collation !== undefined && error === undefined)
      this.#setCollation(statement.collation);
    this.parsing = this.#parsing();
    // A literal has the collation that the connection had when it was assigned.
    if (this.parsing !== before && schema === undefined && this.#literals.size > 0)
      this.pinTo('a user variable');
    if (statement?.literal !== undefined && error === undefined) this.#assign(statement.literal);
    else if (hasChanged === true && !isExplained(statement))
      this.pinTo('a user variable or a temporary table');
    return true;
  }

  /** The characteristics of `SET TRANSACTION` end with their transaction. */
  endTransaction(status: number): void {
    this.status = status;
    this.#nextTransaction = '';
  }

  /** @param value undefined: it may have changed, and the member has not reported it */
  setLastInsertId(value: string | undefined): void {
    if (value !== undefined && value !== '0') this.isLastInsertIdLost = false;
    this.lastInsertId = this.isLastInsertIdLost ? undefined : value;
  }

  readConnectionId(threadId: number, isStored: boolean): void {
    this.#threadIds.add(threadId);
    if (isStored) this.connectionId = 'stored';
  }

  /** A session keeps the global values with which it began, even if its next member has others. */
  keepDefaults({ sqlMode, isolation }: Entry): void {
    for (const [name, value] of Object.entries({
      sql_mode: sqlMode,
      transaction_isolation: isolation,
    }))
      if (!this.#variables.has(name)) this.#set(name, Buffer.from(value));
  }

  /** The session is on another member. */
  moved(): void {
    this.isLastInsertIdLost = this.lastInsertId === undefined;
    if (this.connectionId === 'stored') this.connectionId = 'lost';
  }

  /** The statements that restore it on a new connection, which has the schema already. */
  restoration(): readonly string[] {
    return [
      ...this.#variables.values().map((assignment) => `SET ${assignment}`),
      ...this.#literals.values(),
      ...this.#threadIds.values().map((id) => `SET @${SESSION_MARK}${id} = 1`),
      `SET last_insert_id = ${this.lastInsertId ?? 0}`,
      ...this.#nextTransaction.split(';').filter((sql) => sql.trim() !== ''),
    ];
  }

  #observeText(
    { pin, names, locksTables, dependsOnVersion }: Statement,
    { error, results }: Response,
  ): void {
    const isTypo = pin === UNKNOWN_STATEMENT && error?.errno === ERRNO.syntax && results === 0;
    if (pin !== undefined && !isTypo) this.pinTo(pin);
    if (error === undefined) this.#hasLockedTables = locksTables ?? this.#hasLockedTables;
    else this.#hasLockedTables ||= results > 0 && locksTables !== undefined && names.has('lock');
    this.dependsOnVersion ||= dependsOnVersion === true;
  }

  #noteIsolation(text: string): void {
    this.mayBeSerializable ||= text.includes('SERIALIZABLE');
    this.mayLackGapLocks ||= text.includes('COMMITTED');
  }

  #set(name: string, value: Buffer): void {
    const text = value.toString('latin1');
    if (name === 'sql_mode') this.#sqlMode = text;
    if (name === 'transaction_isolation') this.#noteIsolation(text);
    this.hasRequestedReadWrite ||= name === 'transaction_read_only' && text !== 'ON';
    if (UNRESTORABLE.test(name) && !HARMLESS.test(`${name}=${text}`))
      this.pinTo(`the variable ${name}`);
    if (name === 'character_set_client' && UNSAFE_CHARACTER_SET.test(text))
      this.pinTo('its character set');
    // USE reports these two, and they follow from the schema.
    if (name === 'character_set_database' || name === 'collation_database') return;
    if (name === 'character_set_connection') this.#variables.delete('collation_connection');
    this.#append(name, `SESSION ${name} = ${literalOf(name, value)}`);
  }

  #setCollation(assignment: string): void {
    if (assignment === SCHEMA_COLLATION) return this.#append('collation_connection', assignment);
    for (const name of CONNECTION) this.#variables.delete(name);
    return this.#append(NAMES, assignment);
  }

  #append(name: string, assignment: string): void {
    this.#variables.delete(name);
    this.#variables.set(name, assignment);
  }

  #assign({ name, sql }: NonNullable<Statement['literal']>): void {
    if (this.#literals.size >= MAX_LITERALS) this.pinTo('too many user variables');
    // It keeps the type of its previous value.
    else if (this.#literals.has(name) && sql.toLowerCase().endsWith('null'))
      this.#literals.set(
        name,
        `${this.#literals.get(name)?.replace(`, @${name} = NULL`, '')}, @${name} = NULL`,
      );
    else this.#literals.set(name, sql);
  }

  #parsing(): string {
    return [
      this.schema.toString('hex'),
      ...PARSING.map((name) => this.#variables.get(name)),
    ].join();
  }
}

const isCollation = (name: string): boolean => name.startsWith('collation_');

/** Whether the other trackers report all that a statement has changed. */
const isExplained = (statement: Statement | undefined): boolean =>
  statement === undefined || statement.kind === 'set' || statement.kind === 'begin';
