import { quoted } from '../../../common/sql/quote.ts';
import { textOfBody, withSpaces, type HiddenSql } from '../statements/hidden-sql.ts';
import { sortsByHash } from './row-hash.ts';

/** The tables whose existing rows a command may number, by adding an AUTO_INCREMENT column. */
export interface Numbering {
  /** The names as SQL. */
  readonly tables: readonly Buffer[];
  /** Whether a name is computed, so that any table may be meant. */
  readonly isAny: boolean;
  /** Whether the names may belong to any schema, as after a USE in the same query. */
  readonly isInAnySchema?: boolean;
}

const NAME = '(?:`[^`\'"]+`|[\\w$\\x80-\\xff]+)';
/** A word must follow the name. Anything else may be the end of a string. */
const TARGET = new RegExp(`^\\s*(${NAME}\\s*\\.\\s*)?(${NAME})\\s+[a-z]`, 'i');
const STATEMENT = /^(?:[^;']+|'[^']*'|')*/;
const NEW_TABLE = /\bcreate\s+(?:temporary\s+)?table\b[^;]*/gi;
/** Excludes the table option `AUTO_INCREMENT = n`. */
const ATTRIBUTE = /\bauto_increment\b(?!\s*=|\s+\d)|\bserial\b/i;

const addsAttribute = (text: string): boolean =>
  /\b(?:add|modify|change)\b/i.test(text) && ATTRIBUTE.test(text);

const isSorted = (text: string): boolean =>
  sortsByHash((word) => new RegExp(`\\b${word}\\b`, 'i').test(text));

/** The text after each `ALTER TABLE`, up to the next one. */
const altersIn = (text: string): readonly string[] =>
  withSpaces(text)
    .split(/\balter\s+table\b/i)
    .slice(1);

const statementAt = (text: string): string => STATEMENT.exec(text)?.[0] ?? '';

/**
 * Finds the tables that stored programs and dynamic SQL may number.
 * @param schemas the session's possible default schemas
 */
export function numberingIn(
  { programs, texts, isComputed }: HiddenSql,
  schemas: readonly string[],
): Numbering {
  const altering = programs.filter(({ names }) => names.has('alter'));
  const ofDynamic = [...new Set([...schemas, ...programs.map(({ schema }) => schema)])];
  // A statement that is assembled can take the attribute from any fragment.
  const hasFragment = isComputed && addsAttribute(texts.join(';').replaceAll(NEW_TABLE, ''));
  const isTemplate = isComputed && texts.some((text) => /\breplace\s*\(/i.test(text));
  const alters = [
    ...altering.flatMap((program) =>
      altersIn(textOfBody(program))
        .map(statementAt)
        .filter(addsAttribute)
        .map((text) => ({ text, defaults: [program.schema] })),
    ),
    ...texts
      .flatMap(altersIn)
      .filter((text) => hasFragment || addsAttribute(isComputed ? statementAt(text) : text))
      .map((text) => ({ text: statementAt(text), defaults: ofDynamic })),
  ].filter(({ text }) => !isSorted(text));
  const tables = new Set<string>();
  let isAny = alters.length > 0 && isTemplate;
  for (const { text, defaults } of alters) {
    const [, schema, name] = TARGET.exec(text) ?? [];
    const prefixes = defaults.map((one) => Buffer.from(`${quoted(one)}.`).toString('latin1'));
    if (name === undefined) isAny = true;
    else for (const prefix of schema === undefined ? prefixes : [schema]) tables.add(prefix + name);
  }
  return { tables: Array.from(tables, (table) => Buffer.from(table, 'latin1')), isAny };
}
