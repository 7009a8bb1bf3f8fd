import { TO_TIME } from '../../../common/mysql/time-conversions.ts';
import type { Feature } from './unlogged-variables.ts';

/** What a table has that replicas evaluate again. */
export interface Definition {
  /**
   * The generated columns, functional indexes and CHECK constraints, as MySQL has normalized them.
   * A column's expression is followed by ` as ` and its type.
   */
  readonly expressions: readonly string[];
  /** The names of the TIMESTAMP columns. */
  readonly timestamps: readonly string[];
  /** The names of the columns that can hold text. */
  readonly texts: readonly string[];
  readonly hasUnsigned: boolean;
}

/** In the normalized form, WEEK() always has a mode, and each name has backticks. */
const PATTERNS: readonly (readonly [Feature, RegExp])[] = [
  ['division', / \/ /],
  ['week', /extract\(week from /],
  ['aes', /aes_(?:en|de)crypt\(/],
  ['locale', /\b(?:day|month)name\(/],
  ['zone', /\bfrom_unixtime\(| as timestamp\b/],
];
const NULL_TEST = /`[^`]*` is (?:not )?null/g;

const reads = (expression: string, columns: readonly string[]): boolean =>
  columns.some((name) => !/^\w+$/.test(name) || expression.includes(`\`${name.toLowerCase()}\``));

/** Lists the ways in which a table's rows depend on the variables of the session that writes them. */
export function featuresOfTable({
  expressions,
  timestamps,
  texts,
  hasUnsigned,
}: Definition): readonly Feature[] {
  const text = expressions.join().toLowerCase();
  const features = new Set(
    PATTERNS.filter(([, pattern]) => pattern.test(text)).map(([one]) => one),
  );
  if (text.includes(' - ') && (hasUnsigned || text.includes('unsigned')))
    features.add('subtraction');
  const isZoned = (expression: string): boolean =>
    reads(expression, timestamps) || (TO_TIME.test(expression) && reads(expression, texts));
  if (expressions.some((one) => isZoned(one.toLowerCase().replaceAll(NULL_TEST, ''))))
    features.add('zone');
  return [...features];
}

/** Whether the flags in `VALUE_MODES` can change the result of an expression. */
export function dependsOnMode({ expressions, texts }: Definition): boolean {
  const text = expressions.join().toLowerCase();
  return expressions.some((one) => one !== '') && (reads(text, texts) || TO_TIME.test(text));
}

/**
 * Lists the ways in which replicas could miss a row of a table, or take another for it. They compute
 * its stored columns again before they search, with the settings of the session that changes the row.
 * @param searched the expressions of the stored columns in the key, or of all of them without a key
 * @param generated the names of the generated columns
 */
export function featuresOfSearch(
  definition: Definition,
  searched: readonly string[],
  generated: readonly string[],
): readonly Feature[] {
  const isIndirect = searched.some((one) => reads(one.toLowerCase(), generated));
  const expressions = isIndirect ? definition.expressions : searched;
  if (expressions.length === 0) return [];
  if (featuresOfTable({ ...definition, expressions }).includes('zone')) return ['search'];
  const text = expressions.join().toLowerCase();
  return [
    ...(text.includes('date_format(') ? (['locale'] as const) : []),
    ...(dependsOnMode({ ...definition, expressions }) ? (['mode'] as const) : []),
  ];
}
