import type { Dialect } from '../../../common/sql/tokenizer.ts';
import {
  OWN_TRACKING,
  UNKNOWN_STATEMENT,
  type Statement,
} from '../../decide/statements/statement.ts';
import { SESSION_MARK } from '../../procedures/marks.ts';
import { CAPABILITY, ERRNO, STATUS } from '../../protocol/constants.ts';
import type { Response, Tracked } from '../../protocol/response.ts';
import type { InitialState } from '../connection/setup.ts';
import type { Finding } from './finding.ts';
import { handlesAfter, heldBy, NO_HANDLES } from './handles.ts';
import { EMPTY_INVENTORY, restorationOf, UNINSPECTED, type Inventory } from './inventory.ts';
import { LoggedZone } from './logged-zone.ts';
import { Settings } from './settings.ts';
import { Tracking } from './tracking.ts';

/**
 * A session that sets one of these variables cannot be restored on another member after a failover.
 * Some, such as `insert_id`, are consumed by a later statement. Others, such as `profiling`, would
 * record or affect the statements that the gateway itself runs in the session.
 */
const UNRESTORABLE =
  /^(?:session_track_|gtid_|pseudo_|rand_seed|rbr_)|^(?:timestamp|insert_id|identity|last_insert_id|sql_log_bin|completion_type|resultset_metadata|sql_auto_is_null|optimizer_trace|profiling)$/;

/**
 * Exceptions to {@link UNRESTORABLE}: assignments of default values, which drivers commonly send.
 */
const HARMLESS =
  /^(?:(?:sql_auto_is_null|profiling)=OFF|completion_type=NO_CHAIN|resultset_metadata=FULL)$/;

/**
 * In these character sets, a byte of a multibyte character can look like a backslash, so the
 * gateway cannot parse statements reliably. A session that uses one is therefore closed at a
 * failover.
 */
const UNSAFE_CHARACTER_SET = /^(?:big5|cp932|gb18030|gbk|sjis)$/;
const UNSAFE_COLLATIONS = new Set([1, 13, 28, 84, 87, 88, 95, 96, 248, 249, 250]);

/** The session state that a transaction can change, and that a rollback does not undo. */
export interface Snapshot {
  readonly settings: Settings;
  readonly inventory: Inventory;
}

/** The part of a session that outlasts its transactions. */
export class SessionState {
  /** The server status flags. */
  status: number;
  schema: Buffer;
  waitTimeoutSeconds: number;
  /**
   * The session's `LAST_INSERT_ID()`. Undefined if a statement may have changed the value since the
   * gateway last read it.
   */
  lastInsertId: string | undefined = '0';
  /**
   * A failover has reset `LAST_INSERT_ID()` to 0, and no statement is known to have set it since.
   */
  isLastInsertIdLost = false;
  snapshot: Snapshot;
  readonly tracking: Tracking;
  handles = NO_HANDLES;
  /**
   * Whether the session depends on its connection ID.
   * - `stored`: a statement may have stored the value of `CONNECTION_ID()`.
   * - `lost`: the ID has changed since it was stored.
   */
  connectionId: 'unused' | 'stored' | 'lost' = 'unused';
  /** Whether the open transaction has set a variable with which replicas compute generated columns. */
  hasSetInTransaction = false;
  loggedZone = new LoggedZone();
  /** Once set, each of these flags stays true for the rest of the session. */
  mayBeSerializable = false;
  mayLackGapLocks = false;
  hasRequestedReadWrite = false;
  hasUsedXa = false;
  dependsOnVersion = false;
  /** The values of `CONNECTION_ID()` that the client may know. */
  readonly #threadIds = new Set<number>();
  #sqlMode: string;
  #pin: string | undefined;
  /**
   * The global variable values with which the session began. Set only if the session has moved to a
   * member whose global values differ.
   */
  #defaults: Settings | undefined;
  #nextTransaction = '';

  /**
   * Creates the state of a session that has just begun.
   * @param choices the client's capability flags
   */
  constructor(schema: Buffer, collation: number, entry: InitialState, choices: number) {
    this.tracking = new Tracking(this, (choices & CAPABILITY.sessionTrack) !== 0, entry.tracking);
    const unlogged = new Map(entry.ownValues?.map((name) => [name, 'set by init_connect']));
    this.snapshot = { settings: new Settings(new Map(), unlogged), inventory: EMPTY_INVENTORY };
    this.status = entry.status;
    this.waitTimeoutSeconds = entry.waitTimeoutSeconds;
    this.#sqlMode = entry.sqlMode;
    this.#noteIsolation(entry.isolation);
    if (entry.isPasswordExpired) this.pinTo('a password that had expired');
    this.schema = schema;
    if (UNSAFE_COLLATIONS.has(collation)) this.pinTo('its character set');
  }

  get isInTransaction(): boolean {
    return (this.status & STATUS.inTransaction) !== 0;
  }

  /** Whether each statement is its own transaction, with no `SET TRANSACTION` pending. */
  get isPlainAutocommit(): boolean {
    const isOn = (this.status & STATUS.autocommit) !== 0;
    return isOn && !this.isInTransaction && this.#nextTransaction === '';
  }

  /**
   * Whether a `SET TRANSACTION`, such as for the isolation level, applies to the next or the open
   * transaction.
   */
  get hasNextTransaction(): boolean {
    return this.#nextTransaction !== '';
  }

  get sqlMode(): string {
    return this.#sqlMode;
  }

  get inventory(): Inventory {
    return this.snapshot.inventory;
  }

  /** The reason why the session cannot move to another member now, if any. */
  get pin(): string | undefined {
    return this.#pin ?? heldBy(this.handles) ?? this.inventory.held;
  }

  /**
   * Whether the session is pinned (cannot move to another member) in a way that only a connection
   * reset undoes.
   */
  get isPinnedForGood(): boolean {
    return this.#pin !== undefined;
  }

  /** Returns the session state that affects how MySQL interprets a statement when preparing it. */
  parsingOf({ variables = new Set() }: Statement): string {
    const { settings, inventory } = this.snapshot;
    const types = variables
      .values()
      .map((name) => inventory.held ?? inventory.variables.get(name)?.type);
    return [this.schema.toString('hex'), settings.parsing, ...types].join();
  }

  dialectOn(version: number): Dialect {
    const hasEscapes = !(this.status & STATUS.noBackslashEscapes);
    return { hasEscapes, hasAnsiQuotes: this.#sqlMode.includes('ANSI_QUOTES'), version };
  }

  pinTo(reason: string): void {
    this.#pin ??= reason;
  }

  /** Records the effects of a command. */
  observe(statement: Statement | undefined, response: Response, finding?: Finding): void {
    const { status, tracked, error } = response;
    const { characteristics } = tracked;
    const earlier = this.isInTransaction ? '' : this.#nextTransaction;
    this.status = status;
    this.hasSetInTransaction &&= this.isInTransaction;
    if (!this.isInTransaction) this.#nextTransaction = characteristics ?? earlier;
    if (characteristics !== undefined) this.#noteIsolation(characteristics);
    this.hasRequestedReadWrite ||= characteristics?.includes('READ WRITE') === true;
    if (statement !== undefined) this.#observeText(statement, response);
    this.hasUsedXa ||= characteristics?.includes('XA START') === true;
    if (this.hasUsedXa) this.pinTo('XA');
    if (tracked.variables.length > 0 || tracked.schema !== undefined)
      this.#observeSettings(
        tracked,
        error === undefined ? statement?.collation : undefined,
        finding,
      );
    this.tracking.observe(response);
    if (finding !== undefined) this.adopt(finding);
  }

  adopt({ inspection }: Finding): void {
    if (inspection?.isTracked === false) this.pinTo(OWN_TRACKING);
    this.snapshot = { ...this.snapshot, inventory: inspection?.inventory ?? UNINSPECTED };
  }

  /**
   * Records the end of a transaction, and forgets any `SET TRANSACTION`, which applies to only one
   * transaction.
   */
  endTransaction(status: number): void {
    this.status = status;
    this.hasSetInTransaction = false;
    this.loggedZone = new LoggedZone();
    this.#nextTransaction = '';
  }

  /**
   * Records the session's `LAST_INSERT_ID()`.
   * @param value undefined if the ID may have changed, but the member has not reported the new
   * value
   */
  setLastInsertId(value: string | undefined): void {
    if (value !== undefined && value !== '0') this.isLastInsertIdLost = false;
    this.lastInsertId = this.isLastInsertIdLost ? undefined : value;
  }

  readConnectionId(threadId: number, isStored: boolean): void {
    this.#threadIds.add(threadId);
    if (isStored) this.connectionId = 'stored';
  }

  /**
   * Saves the global variable values with which the session began, so that they can be restored on
   * a member whose global values differ.
   */
  keepDefaults({ sqlMode, isolation, status }: InitialState): void {
    this.#defaults ??= new Settings().with([
      ['sql_mode', Buffer.from(sqlMode)],
      ['transaction_isolation', Buffer.from(isolation)],
      ['autocommit', Buffer.from(status & STATUS.autocommit ? '1' : '0')],
    ]);
  }

  /** Records that the session has moved to another member. */
  moved(): void {
    this.isLastInsertIdLost = this.lastInsertId === undefined;
    if (this.connectionId === 'stored') this.connectionId = 'lost';
  }

  /**
   * The statements that restore the session on a new connection. That connection must already have
   * selected the default database.
   */
  restoration({ settings, inventory }: Snapshot = this.snapshot): readonly string[] {
    return [
      ...(this.#defaults?.restoration() ?? []),
      ...settings.restoration(),
      ...restorationOf(inventory),
      ...this.#threadIds.values().map((id) => `SET @${SESSION_MARK}${id} = 1`),
      `SET last_insert_id = ${this.lastInsertId ?? 0}`,
    ];
  }

  /** The statements that restore the effect of `SET TRANSACTION`. */
  nextTransaction(): readonly string[] {
    return this.#nextTransaction.split(';').filter((sql) => sql.trim() !== '');
  }

  #observeText(statement: Statement, response: Response): void {
    const { pin, collation, dependsOnVersion } = statement;
    const { error, results } = response;
    const isTypo = pin === UNKNOWN_STATEMENT && error?.errno === ERRNO.syntax && results === 0;
    if (pin !== undefined && !isTypo) this.pinTo(pin);
    if (collation !== undefined && error !== undefined && results > 0) this.pinTo('its collation');
    this.handles = handlesAfter(this.handles, statement, response);
    this.dependsOnVersion ||= dependsOnVersion === true;
  }

  #noteIsolation(text: string): void {
    this.mayBeSerializable ||= text.includes('SERIALIZABLE');
    this.mayLackGapLocks ||= text.includes('COMMITTED');
  }

  #observeSettings({ variables, schema }: Tracked, collation?: string, finding?: Finding): void {
    let { settings } = this.snapshot;
    const isNewSchema = schema?.equals(this.schema) === false;
    if (settings.hasSchemaCollation && isNewSchema) this.pinTo('its collation');
    if (schema === undefined && variables.some(([name]) => name.endsWith('_database')))
      this.pinTo('its collation');
    if (isNewSchema) this.schema = schema;
    for (const [name, value] of variables) this.#noteVariable(name, value);
    settings = settings.with(variables, collation);
    // A procedure or an EXECUTE can set a collation along with the character set. Session tracking
    // does not report that collation, so use the value that the gateway has read from the member.
    const setsCharacterSet = variables.some(([name]) => name === 'character_set_connection');
    if (finding !== undefined && setsCharacterSet && collation === undefined) {
      const actual = finding.inspection?.collation;
      if (actual === undefined) this.pinTo('its collation');
      else settings = settings.with([['collation_connection', Buffer.from(actual)]]);
    }
    this.snapshot = { ...this.snapshot, settings };
  }

  #noteVariable(name: string, value: Buffer): void {
    const text = value.toString('latin1');
    if (name === 'wait_timeout') this.waitTimeoutSeconds = Number(text);
    const isNew = name === 'lc_time_names' || (name === 'sql_mode' && text !== this.#sqlMode);
    this.hasSetInTransaction ||= isNew && this.isInTransaction;
    if (name === 'sql_mode') this.#sqlMode = text;
    if (name === 'transaction_isolation') this.#noteIsolation(text);
    this.hasRequestedReadWrite ||= name === 'transaction_read_only' && text !== 'ON';
    if (UNRESTORABLE.test(name) && !HARMLESS.test(`${name}=${text}`))
      this.pinTo(`the variable ${name}`);
    if (name === 'character_set_client' && UNSAFE_CHARACTER_SET.test(text))
      this.pinTo('its character set');
  }
}
