import { Tokenizer, type Dialect } from '../../../common/sql/tokenizer.ts';
import { atOnce } from '../../turns.ts';
import { describe } from './describe.ts';
import type { Statement, StatementKind } from './statement.ts';

/** The maximum length of a query whose classification is cached. */
export const SHORT_BYTES = 8192;
/**
 * The limit on the total size of the cache keys. The cached classifications take about ten times as
 * much memory.
 */
const CAPACITY_BYTES = 512 * 1024;
const ENTRY_BYTES = 100;

/**
 * In a cache key, a literal is encoded as one of these bytes, and any other token as its length and
 * bytes.
 */
const MARK = { string: 255, number: 254 };
const MAX_TOKEN_BYTES = 250;
const SEMICOLON = 0x3b;
const scratch = Buffer.alloc(2 * SHORT_BYTES);

/**
 * The statement kinds whose classification is cached, in addition to SELECT. The cache key omits
 * literal values, which is safe for these kinds because their classification does not depend on
 * literals.
 */
const WITHOUT_VALUES = new Set<StatementKind>(['write', 'begin', 'commit', 'rollback']);

/** A statement's shape, or cache key: its tokens without the values of strings and numbers. */
function shapeOf(sql: Buffer, dialect: Dialect): string | undefined {
  const tokens = new Tokenizer(sql, dialect);
  let length = 0;
  for (let kind = tokens.next(); kind !== 'end'; kind = tokens.next()) {
    const { start, end } = tokens;
    if (kind === 'string' || kind === 'number') {
      scratch[length++] = kind === 'string' ? MARK.string : MARK.number;
      continue;
    }
    // Do not cache a query that uses a system variable. The variable's name can be a quoted string,
    // and the cache key omits string values, so queries for different variables could share a key.
    if (kind === 'systemVariable' || kind === 'invalid') return undefined;
    if (end - start > MAX_TOKEN_BYTES || (sql[start] === SEMICOLON && end < sql.length))
      return undefined;
    scratch[length++] = end - start;
    for (let at = start; at < end; at += 1) scratch[length++] = sql[at] ?? 0;
  }
  return tokens.dependsOnVersion ? undefined : scratch.toString('latin1', 0, length);
}

/**
 * Caches the classification of queries, because most queries differ only in their literal values.
 */
export class Shapes {
  readonly #statements = new Map<string, Statement>();
  #bytes = 0;

  /** Like {@link describe}, but never yields. The result may be shared with other queries. */
  describe(sql: Buffer, dialect: Dialect): Statement {
    const shape = sql.length > SHORT_BYTES ? undefined : shapeOf(sql, dialect);
    const known = shape === undefined ? undefined : this.#statements.get(shape);
    if (known !== undefined) return known;
    const statement = atOnce(describe(sql, dialect));
    if (shape !== undefined) this.#remember(shape, statement);
    return statement;
  }

  #remember(shape: string, statement: Statement): void {
    if (statement.isQuery !== true && !WITHOUT_VALUES.has(statement.kind)) return;
    if (this.#bytes > CAPACITY_BYTES) {
      this.#statements.clear();
      this.#bytes = 0;
    }
    this.#statements.set(shape, statement);
    this.#bytes += ENTRY_BYTES + shape.length;
  }
}
