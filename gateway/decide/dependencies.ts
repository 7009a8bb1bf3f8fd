import { TO_TIME } from '../../common/mysql/time-conversions.ts';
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
  const reads = (expression: string, columns: readonly string[]): boolean =>
    columns.some((name) => !/^\w+$/.test(name) || expression.includes(`\`${name.toLowerCase()}\``));
  const isZoned = (expression: string): boolean =>
    reads(expression, timestamps) || (TO_TIME.test(expression) && reads(expression, texts));
  if (expressions.some((one) => isZoned(one.toLowerCase().replaceAll(NULL_TEST, ''))))
    features.add('zone');
  return [...features];
}
