import type { Feature } from './unlogged-variables.ts';

/** What a table has that replicas evaluate again. */
export interface Definition {
  /** The generated columns, functional indexes and CHECK constraints, as MySQL has normalized them. */
  readonly expressions: readonly string[];
  /** The names of the TIMESTAMP columns. */
  readonly timestamps: readonly string[];
  readonly hasUnsigned: boolean;
}

/** In the normalized form, WEEK() always has a mode, and each name has backticks. */
const PATTERNS: readonly (readonly [Feature, RegExp])[] = [
  ['division', / \/ /],
  ['week', /extract\(week from /],
  ['aes', /aes_(?:en|de)crypt\(/],
  ['locale', /\b(?:day|month)name\(/],
  ['zone', /\bfrom_unixtime\(/],
];
const NULL_TEST = /`[^`]*` is (?:not )?null/g;

/** Lists the ways in which a table's rows depend on the variables of the session that writes them. */
export function featuresOfTable({
  expressions,
  timestamps,
  hasUnsigned,
}: Definition): readonly Feature[] {
  const text = expressions.join().toLowerCase();
  const features = new Set(
    PATTERNS.filter(([, pattern]) => pattern.test(text)).map(([one]) => one),
  );
  if (text.includes(' - ') && (hasUnsigned || text.includes('unsigned')))
    features.add('subtraction');
  const values = text.replaceAll(NULL_TEST, '');
  const isUsed = (name: string): boolean =>
    !/^\w+$/.test(name) || values.includes(`\`${name.toLowerCase()}\``);
  if (timestamps.some(isUsed)) features.add('zone');
  return [...features];
}

const UTC = /^(?:\+00:00|(?:etc\/)?(?:utc|gmt))$/i;

/** Whether two values of `time_zone` are certain to convert every time alike. */
export const isSameZone = (one: string, other: string): boolean =>
  one === other || (UTC.test(one) && UTC.test(other));
