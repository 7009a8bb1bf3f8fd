import { CHECKSUM, AT, EVENT } from '../../../common/binlog/format.ts';
import { decodeGtidEvent, type GtidEvent } from '../../../common/binlog/gtid-event.ts';
import { parseQueryEvent } from '../../../common/binlog/query-event.ts';
import { bodyOf, typeOf } from '../../../common/binlog/stream-events.ts';
import { TransactionBoundary } from '../../../common/binlog/transaction-boundary.ts';
import { type Classified, classify } from '../ddl/classify.ts';
import type { Scope } from '../ddl/statement.ts';
import { Broken } from '../errors.ts';
import { NOT_ROWS } from '../statements/write.ts';
import { isHeartbeat, versionIn } from './dump.ts';
import { RowFilter, type Rows } from './rows.ts';

/**
 * A transaction up to this size is buffered until it is complete. Larger ones are split into parts.
 */
const PART_BYTES = 256 * 1024;

const BEGINNINGS = new Set<number>([EVENT.gtid, EVENT.anonymousGtid, EVENT.taggedGtid]);
const ROWS = new Set<number>([EVENT.write, EVENT.update, EVENT.partialUpdate, EVENT.delete]);
/**
 * Event types to skip. Intvar, Rand and User_var only give context to the next Query event, and
 * View_change has no data.
 */
const WITHOUT_CHANGES = new Set<number>([
  5,
  13,
  14,
  37,
  EVENT.xid,
  EVENT.xaPrepare,
  EVENT.stop,
  EVENT.rotate,
  EVENT.previousGtids,
]);
/** The header flag of events that are safe to ignore, such as Rows_query. */
const IGNORABLE = 0x80;
const BEGIN_LOAD_QUERY = 17;

type Change = Rows | Extract<Classified, { readonly kind: 'savepoint' | 'statement' | 'ddl' }>;

/**
 * A whole transaction, or a piece of a large transaction. A DDL statement is always the only change
 * in its `Part`.
 */
export interface Part {
  /** The transaction's GTID event, or undefined for a binlog event outside any transaction. */
  readonly transaction: GtidEvent | undefined;
  /** The changes that affect the migrated databases. */
  readonly changes: readonly Change[];
  readonly bytes: number;
  readonly isLast: boolean;
}

/**
 * Groups binlog events into transactions. Throws Broken, which stops the migration, for any event
 * that cannot be applied exactly.
 */
export class Assembler {
  #scope: Scope;
  readonly #filter: RowFilter;
  readonly #changes: Change[] = [];
  #transaction: GtidEvent | undefined;
  #boundary = new TransactionBoundary();
  /** The last migrated table that the current transaction changed. */
  #table: string | undefined;
  #bytes = 0;

  constructor(scope: Omit<Scope, 'version'>) {
    this.#scope = { ...scope, version: 0 };
    this.#filter = new RowFilter(scope.databases);
  }

  /**
   * Adds the next binary log event.
   * @returns the transaction, or piece of a large one, that this event completes, if any
   */
  add(event: Buffer): Part | undefined {
    this.#bytes += event.length;
    this.#take(event);
    const end = this.#boundary.add(typeOf(event), () => bodyOf(event));
    const isLast = end !== undefined || this.#transaction === undefined;
    if (!isLast && this.#bytes < PART_BYTES && this.#changes.at(-1)?.kind !== 'ddl')
      return undefined;
    const part = {
      transaction: this.#transaction,
      changes: this.#changes.splice(0),
      bytes: this.#bytes,
      isLast,
    };
    this.#bytes = 0;
    if (isLast) {
      this.#transaction = undefined;
      this.#boundary = new TransactionBoundary();
      this.#table = undefined;
    }
    return part;
  }

  #take(event: Buffer): void {
    const type = typeOf(event);
    if (type === EVENT.query)
      this.#takeStatement(classify(parseQueryEvent(event.subarray(0, -CHECKSUM)), this.#scope));
    else if (BEGINNINGS.has(type)) this.#begin(decodeGtidEvent(type, bodyOf(event)));
    else if (type === EVENT.formatDescription) this.#beginFile(event);
    else if (type === EVENT.tableMap) this.#filter.addTableMap(event);
    else if (ROWS.has(type)) this.#takeRows(this.#filter.select(event));
    else if (!isHarmless(event)) throw unsupported(event);
  }

  #beginFile(format: Buffer): void {
    this.#begin(undefined);
    this.#scope = { ...this.#scope, version: versionIn(format) };
  }

  #begin(transaction: GtidEvent | undefined): void {
    if (this.#transaction !== undefined)
      throw new Broken('A transaction in the binary log has no end.');
    this.#transaction = transaction;
  }

  #takeRows(rows: Rows | undefined): void {
    if (rows === undefined) return;
    if (this.#boundary.opener !== 'begin')
      throw new Broken(
        `An XA transaction has changed ${rows.table}. Use no XA during a migration.`,
      );
    this.#table = rows.table;
    this.#changes.push(rows);
  }

  #takeStatement(statement: Classified): void {
    const { kind } = statement;
    if (kind === 'ddl' && this.#changes.some((change) => change.kind === 'statement'))
      statement.statement.refuse(NOT_ROWS);
    if (this.#table !== undefined && (kind === 'rollback' || kind === 'ddl'))
      throw new Broken(
        `The binary log has ${kind.toUpperCase()} after changes to ${this.#table} in one ` +
          'transaction. Use only InnoDB tables and binlog_format = ROW.',
      );
    // The check above ensures that no row changes precede the DDL. So `#changes` holds only
    // savepoints, which can be discarded.
    if (kind === 'ddl') this.#changes.length = 0;
    if (kind === 'savepoint' || kind === 'statement' || kind === 'ddl')
      this.#changes.push(statement);
  }
}

const isHarmless = (event: Buffer): boolean =>
  isHeartbeat(event) ||
  WITHOUT_CHANGES.has(typeOf(event)) ||
  (event.readUInt16LE(AT.flags) & IGNORABLE) !== 0;

function unsupported(event: Buffer): Broken {
  const type = typeOf(event);
  if (type === EVENT.incident)
    return new Broken(
      `The binary log reports that it lacks changes: ${bodyOf(event).toString('utf8', 3)}`,
    );
  if (type === BEGIN_LOAD_QUERY)
    return new Broken(
      'LOAD DATA was logged as a statement. Use binlog_format = ROW in all sessions.',
    );
  return new Broken(`The binary log has an event of type ${type}, which holdfast cannot apply.`);
}
