import { effectsOf } from '../schema/effects.ts';
import type { AnalyzedProgram, Catalog } from '../schema/programs.ts';
import type { Statement } from './statement.ts';

/*
 * A command can run SQL that its description does not cover: stored programs and dynamic SQL. Such
 * text is searched by words, with strings and comments treated as code, because a string may become
 * a statement. A search can therefore find more than MySQL will run.
 */

/** Only this much of each text is searched, which bounds the time that other sessions wait. */
export const MAX_TEXT_BYTES = 2 ** 20;

/** The text of statements that are prepared with the SQL statement `PREPARE`. */
export interface DynamicSql {
  /** Each text that may be, or become part of, such a statement. Encoded as latin1. */
  readonly texts: readonly string[];
  /** Whether a statement is assembled while the command runs, so that `texts` are only fragments. */
  readonly isComputed: boolean;
}

export interface HiddenSql extends DynamicSql {
  readonly programs: readonly AnalyzedProgram[];
  /** The words in `texts`. */
  readonly names: ReadonlySet<string>;
}

export const NO_DYNAMIC_SQL: DynamicSql = { texts: [], isComputed: false };

export const textOfSql = (sql: Buffer): string => sql.toString('latin1', 0, MAX_TEXT_BYTES);

/** A program's body in the encoding of {@link DynamicSql.texts}. */
export const textOfBody = ({ body }: AnalyzedProgram): string => textOfSql(Buffer.from(body));

/** Replaces the escapes by which a string literal can separate words. */
export const withSpaces = (text: string): string => text.replaceAll(/\\[nrt]/g, ' ');

const wordsOf = (text: string): readonly string[] =>
  Array.from(withSpaces(text).matchAll(/[\w$\x80-\xff]+|(?<=`)[^`]{1,192}(?=`)/g), ([word]) =>
    word.toLowerCase(),
  ).filter((word) => !/^\d+$/.test(word));

export const combined = (all: readonly DynamicSql[]): DynamicSql => ({
  texts: all.flatMap(({ texts }) => texts),
  isComputed: all.some(({ isComputed }) => isComputed),
});

/** The schemas that may be the default one while a query runs. */
export const schemasOf = ({ kind, names }: Statement, schema: string): readonly string[] => [
  schema,
  ...(kind !== 'write' && kind !== 'read' && names.has('use') ? names : []),
];

/**
 * Whether a query only stores a program. A view's definition opens its tables, and an event counts
 * as running, because it later does so unseen.
 */
export function onlyDefines({ defines, ifSingle, isOneDefinition }: Statement): boolean {
  const kind = isOneDefinition === true ? ifSingle?.defines : defines;
  return kind !== undefined && kind !== 'view' && kind !== 'event';
}

/**
 * Returns a query's own text as a procedure if the query may run a program that it defines. The
 * catalog does not have that program yet.
 */
export function definedBy(
  statement: Statement,
  sql: Buffer,
  schema: string,
): readonly AnalyzedProgram[] {
  if (statement.hasDefinition !== true || statement.defines === 'view' || onlyDefines(statement))
    return [];
  const body = sql.toString('utf8', 0, MAX_TEXT_BYTES);
  const program = { schema, name: '', kind: 'procedure', handle: '', body } as const;
  const { names, targets, effects } = effectsOf(body);
  return [
    { ...program, names, targets, effects: new Map(effects.values().map((one) => [one, program])) },
  ];
}

/** Adds the programs that dynamic SQL may run to those that a statement reaches by itself. */
export function hiddenSqlOf(
  dynamic: DynamicSql,
  direct: readonly AnalyzedProgram[],
  catalog: Catalog,
  schemas: readonly string[],
): HiddenSql {
  const names = new Set(dynamic.texts.flatMap(wordsOf));
  const reached = schemas.flatMap((schema) => catalog.reachedBy(names, schema));
  return { ...dynamic, names, programs: [...new Set([...direct, ...reached])] };
}
