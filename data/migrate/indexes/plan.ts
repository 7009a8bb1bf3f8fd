import { isDeepStrictEqual } from 'node:util';
import { quoted } from '../../../common/sql/quote.ts';
import type { Index } from './catalog.ts';

/** Whether an index begins with the given columns. */
export const covers = ({ parts }: Index, columns: readonly string[]): boolean =>
  columns.every((column, at) => parts[at]?.replace(/ DESC$/, '') === column);

export const isAmong = (index: Index, others: readonly Index[]): boolean =>
  others.some((other) => isDeepStrictEqual(index, other));

/**
 * Returns the ALTER TABLE clauses that turn the `actual` indexes into the `wanted` ones, or none if
 * implicit indexes cannot explain all differences. No clause changes which rows the table accepts.
 * @param hasDrifted whether followed DDL may have had another effect on this table's indexes.
 * Otherwise, an index is only added or dropped if the other side has one that makes it redundant
 */
export function planIndexes(
  actual: readonly Index[],
  wanted: readonly Index[],
  hasDrifted: boolean,
): readonly string[] {
  const isExplained = ({ isPlain, parts }: Index, others: readonly Index[]): boolean =>
    isPlain && (hasDrifted || others.some((other) => covers(other, parts)));
  const extra = new Set(actual.filter((index) => !isAmong(index, wanted)));
  const clauses: string[] = [];
  for (const index of wanted.filter((one) => !isAmong(one, actual))) {
    const { name, parts, isVisible } = index;
    // A plain index is added rather than renamed, so that it comes last, as on the origin.
    if (isExplained(index, actual)) {
      clauses.push(
        `ADD INDEX ${quoted(name)} (${parts.join(', ')})${isVisible ? '' : ' INVISIBLE'}`,
      );
      continue;
    }
    const twin = [...extra].find((other) => isDeepStrictEqual({ ...other, name }, index));
    if (twin === undefined || [name, twin.name].includes('PRIMARY')) return [];
    extra.delete(twin);
    clauses.push(`RENAME INDEX ${quoted(twin.name)} TO ${quoted(name)}`);
  }
  if (![...extra].every((index) => isExplained(index, wanted))) return [];
  return [...[...extra].map(({ name }) => `DROP INDEX ${quoted(name)}`), ...clauses];
}
