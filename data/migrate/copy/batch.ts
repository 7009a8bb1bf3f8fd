import type { Column } from '../../../common/servers/mysql/columns.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { quoted } from '../../../common/sql/quote.ts';
import { Broken, Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import type { Table } from '../snapshot/tables.ts';
import { escaped } from './escaped.ts';
import { jsonExpression } from './json.ts';

/**
 * A source row, as read losslessly by the SQL expressions from `exactValue`. Values are latin1
 * strings (one character per byte).
 */
export type Row = readonly (string | null)[];

const BATCH_BYTES = 2 ** 20;
/**
 * The maximum number of values per INSERT, so that the protocol's 16-bit warning count cannot
 * overflow.
 */
const BATCH_VALUES = 50_000;
/**
 * A value longer than this is sent in pieces, because escaping can double its size and exceed
 * `max_allowed_packet`.
 */
const PIECE_BYTES = 4 * 2 ** 20;

/** The rows of one INSERT. */
export class Batch {
  bytes = 0;
  readonly #table: Table;
  readonly #columns: readonly Column[];
  readonly #tuples: string[] = [];
  readonly #large: string[] = [];
  /** The number of ENUM error values (index 0) in the batch. Each causes one expected warning. */
  #enumErrors = 0;

  constructor(table: Table, columns: readonly Column[]) {
    this.#table = table;
    this.#columns = columns;
  }

  get rows(): number {
    return this.#tuples.length;
  }

  get isFull(): boolean {
    return this.bytes >= BATCH_BYTES || this.rows * (this.#columns.length || 1) >= BATCH_VALUES;
  }

  add(row: Row): void {
    let at = 0;
    const values = this.#columns.map(({ type, fallback }) => {
      const isNumbered = type === 'enum' || type === 'set';
      const value = row[at++] ?? null;
      const detail = isNumbered || type === 'json' ? row[at++] : undefined;
      if (value === null) return 'NULL';
      this.bytes += value.length;
      if (type === 'enum' && value === '0') this.#enumErrors += 1;
      // An empty VECTOR has no literal. It is what ALTER TABLE gives to existing rows.
      if (type === 'vector' && value === '' && fallback === 'IMPLICIT') return 'DEFAULT';
      if (isNumbered) return String(BigInt(value));
      const expression = type === 'json' ? jsonExpression(value, detail ?? '') : undefined;
      if (expression !== undefined) return expression;
      const charset = type === 'json' ? 'utf8mb4' : 'binary';
      if (this.bytes <= PIECE_BYTES || value.length < 1024) return `_${charset}${escaped(value)}`;
      return `CONVERT(@v${this.#large.push(value) - 1} USING ${charset})`;
    });
    this.#tuples.push(`(${values.join()})`);
  }

  /**
   * The statements that insert the rows. All but the last only assign large values to variables.
   * @param path the quoted name of the table to fill
   */
  *statements(path: string = this.#table.path): Generator<string> {
    for (const [index, value] of this.#large.entries()) {
      for (let at = 0; at < value.length; at += PIECE_BYTES) {
        const piece = `_binary${escaped(value.slice(at, at + PIECE_BYTES))}`;
        yield `SET @v${index} = CONCAT(${at ? `@v${index}` : "''"}, ${piece})`;
      }
    }
    const names = this.#columns.map(({ name }) => quoted(name)).join();
    yield bytesOf(`INSERT INTO ${path} (${names}) VALUES `) + this.#tuples.join();
  }

  /**
   * Inserts the batch's rows.
   * @throws Broken if MySQL rejects or changes a value
   */
  async insert(session: MigrationSession): Promise<void> {
    for (const sql of this.statements())
      await this.#run(session, sql, sql.startsWith('INSERT') ? this.#enumErrors : 0);
  }

  async #run(session: MigrationSession, sql: string, expectedWarnings = 0): Promise<void> {
    let problem: string;
    try {
      if ((await session.execute(sql)).warningStatus === expectedWarnings) return;
      const warnings = await session.query<{ Code: string; Message: string }>('SHOW WARNINGS');
      const warning = warnings.find(({ Code }) => Code !== '1265') ?? warnings[0];
      problem = `${warning?.Message ?? 'MySQL gave a warning'}.`;
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
      problem = error.message;
    }
    const remedy = problem.includes('max_allowed_packet')
      ? 'Raise it in mysql.config'
      : 'Correct the row on the source';
    throw new Broken(`Cannot copy a row of ${this.#table.path} exactly. ${problem} ${remedy}.`);
  }
}
