import { findWords, splitList, type Token } from '../../common/sql/dump-tokens.ts';
import { textOf } from '../../common/sql/latin1.ts';
import { inParentheses, isColumn, type Item, readDefinition, spanOf } from './definition.ts';

/*
 * MySQL computes stored generated columns, index entries for virtual columns, and CHECK constraints
 * under the settings of the session that writes a row. This file builds SQL conditions that tell
 * whether the current session would compute the same as that one did.
 */

export interface Computed {
  /** The statements that create the functions which the conditions call. */
  readonly setup: readonly string[];
  /** One for each stored value and CHECK constraint. */
  readonly conditions: readonly string[];
  /** A condition for each index. It scans the index, and needs READ UNCOMMITTED. */
  readonly indexes: readonly string[];
  /** The definitions involved, which tell what settings can matter. */
  readonly text: string;
  /** An expression of 28 bytes that identifies a row, or equal rows. */
  readonly row: string;
  /** A condition for the rows whose dates the current session can copy. The usual settings copy all. */
  readonly copiesDates: string;
}

/** Matches the types, functions and operators whose result can depend on a setting. */
const SENSITIVE = /date|time|year|quarter|month|week|day|hour|minute|second|aes_|\bchar\(| [-/] /i;

const isGenerated = (item: Item): boolean => findWords(item, 'GENERATED ALWAYS') !== -1;
const isVirtual = (item: Item): boolean => isGenerated(item) && findWords(item, 'VIRTUAL') !== -1;

/** Whether the session reads a date as text and stores that text unchanged. */
function roundTrip([name, type]: Item): readonly string[] {
  const column = textOf(name?.text ?? '');
  if (type?.word === 'TIMESTAMP')
    return [`IFNULL(UNIX_TIMESTAMP(CONCAT(${column})), 0) = IFNULL(UNIX_TIMESTAMP(${column}), 0)`];
  if (type?.word !== 'DATE' && type?.word !== 'DATETIME') return [];
  return [`(IFNULL(${column} + 0, 0) = 0 OR CAST(CONCAT(${column}) AS DATETIME(6)) IS NOT NULL)`];
}

class Definition {
  readonly items: readonly Item[];
  readonly columns: readonly Item[];
  readonly charset: string;
  readonly #sql: string;

  constructor(sql: string) {
    this.#sql = sql;
    const { tokens, items } = readDefinition(sql);
    this.charset = tokens[findWords(tokens, 'DEFAULT CHARSET =') + 3]?.text ?? '';
    this.items = items;
    this.columns = this.items.filter(isColumn);
  }

  text(tokens: readonly Token[]): string {
    const { start, end } = spanOf(tokens);
    return textOf(this.#sql.slice(start, end));
  }

  columnsIn(tokens: readonly Token[]): readonly Item[] {
    return this.columns.filter(([name]) =>
      tokens.some((token) => token !== name && token.text === name?.text),
    );
  }

  /** Appends the definitions of the columns that an expression reads, also indirectly. Names are left out. */
  resolved(tokens: readonly Token[]): string {
    const read = this.columnsIn(tokens).map((column) => this.resolved(column));
    return [this.text(tokens).replaceAll(/`[^`]*`/g, '``'), ...read].join(' ');
  }
}

/** Compares a stored column with its expression. A function's parameter converts a value as the column does. */
function sameValue(
  definition: Definition,
  column: Item,
  name: string,
): { setup: readonly string[]; condition: string } {
  const generated = findWords(column, 'GENERATED ALWAYS');
  const declared = column.slice(1, generated);
  const inheritsCharset =
    /^(?:\w*CHAR|\w*TEXT|ENUM|SET)$/.test(declared[0]?.word ?? '') &&
    findWords(declared, 'CHARACTER SET') === -1;
  const type = inheritsCharset
    ? `${definition.text(declared).replace(/ COLLATE \w+$/, '')} CHARACTER SET ${definition.charset}`
    : definition.text(declared);
  const value = `${name}(${definition.text(inParentheses(column, generated))})`;
  const isSame = `CAST(${value} AS BINARY) <=> CAST(${definition.text(column.slice(0, 1))} AS BINARY)`;
  const isRequired =
    findWords(
      column.filter(({ depth }) => depth === 1),
      'NOT NULL',
    ) !== -1;
  return {
    setup: [
      `DROP FUNCTION IF EXISTS ${name}`,
      `CREATE FUNCTION ${name}(v ${type}) RETURNS ${type} NO SQL RETURN v`,
    ],
    // Without strict mode, a NOT NULL column stores its implicit default for NULL.
    condition: isRequired ? `${isSame} OR ${value} IS NULL` : isSame,
  };
}

function rowHash(definition: Definition): string {
  const hashes = definition.columns
    .filter((one) => !isVirtual(one))
    .map((one) => `IFNULL(SHA2(CAST(${definition.text(one.slice(0, 1))} AS BINARY), 224), '')`);
  return `UNHEX(SHA2(CONCAT_WS(',', ${hashes.join()}), 224))`;
}

/**
 * At READ UNCOMMITTED, InnoDB computes a virtual column again, and skips an index entry that has
 * another value. So a scan of the index finds exactly the rows for which the session agrees.
 */
function foundByIndex(definition: Definition, index: Item, path: string): string {
  const name = definition.text(index.slice(findWords(index, 'KEY') + 1).slice(0, 1));
  const [first = []] = splitList(inParentheses(index), 2);
  const column = definition.text(first.slice(0, 1));
  const hasPrefix = first[0]?.word === '' && first[1]?.word === '(';
  const scan = hasPrefix
    ? `WHERE ${column} >= '' OR ${column} IS NULL`
    : `ORDER BY ${definition.text(first)}`;
  const row = rowHash(definition);
  return `${row} IN (SELECT holdfast_row FROM (SELECT ${row} AS holdfast_row FROM ${path} FORCE INDEX (${name}) ${scan} LIMIT ${2n ** 62n}) AS found)`;
}

/**
 * @param sql the table's CREATE statement, as latin1
 * @returns undefined if no setting affects what the table stores
 */
export function computedIn(sql: string, path: string): Computed | undefined {
  const definition = new Definition(sql);
  const [setup, conditions, texts]: [string[], string[], string[]] = [[], [], []];
  const indexes: string[] = [];
  const isSensitive = (tokens: readonly Token[]): boolean => {
    const text = definition.resolved(tokens);
    return SENSITIVE.test(text) && texts.push(text) > 0;
  };
  for (const [at, item] of definition.items.entries()) {
    if (isColumn(item)) {
      if (findWords(item, 'STORED') === -1 || !isSensitive(item)) continue;
      const stored = sameValue(definition, item, `holdfast_column_${at}`);
      setup.push(...stored.setup);
      conditions.push(stored.condition);
    } else if (item[2]?.word === 'CHECK') {
      if (findWords(item, 'NOT ENFORCED') !== -1 || !isSensitive(item.slice(3))) continue;
      conditions.push(`(${definition.text(inParentheses(item))}) IS NOT FALSE`);
    } else if (/^(?:UNIQUE|KEY)$/.test(item[0]?.word ?? '') && findWords(item, 'ARRAY )') === -1) {
      const computed = splitList(inParentheses(item), 2).filter(
        (part) => part[0]?.word === '(' || definition.columnsIn(part).some(isVirtual),
      );
      if (computed.filter(isSensitive).length > 0)
        indexes.push(foundByIndex(definition, item, path));
    }
  }
  if (conditions.length + indexes.length === 0) return undefined;
  const dates = definition.columns.filter((one) => !isGenerated(one)).flatMap(roundTrip);
  return {
    setup,
    conditions,
    indexes,
    text: texts.join(' '),
    row: rowHash(definition),
    copiesDates: ['TRUE', ...dates].join(' AND '),
  };
}
