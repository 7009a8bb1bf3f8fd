/** A row of `SHOW INDEX`, which lists the indexes in the order in which MySQL considers them. */
export type IndexPart = Readonly<
  Record<'Key_name' | 'Index_type' | 'Visible', string> & { Column_name: string | null }
>;

/** A row of `information_schema.COLUMNS`. */
export type SpecialColumn = Readonly<Record<'name' | 'extra', string>>;

/** Selects the columns that have an SRID or are virtual. */
export const IS_SPECIAL = "(SRS_ID IS NOT NULL OR EXTRA LIKE '%VIRTUAL%')";

/**
 * Without a primary key, MySQL applies a logged update or delete by the first index that it considers
 * usable, and a SPATIAL one never finds the row.
 * It ignores an index on a virtual column, and a SPATIAL one on a column without an SRID.
 * @param columns the table's columns that match {@link IS_SPECIAL}
 * @returns the name of that index, if it is a SPATIAL one
 */
export function spatialSearchIndex(
  parts: readonly IndexPart[],
  columns: readonly SpecialColumn[],
): string | undefined {
  const isUsable = ({ Visible, Index_type: type, Column_name: column }: IndexPart): boolean => {
    const special = columns.find(({ name }) => name === column);
    if (Visible !== 'YES' || column === null || special?.extra.includes('VIRTUAL') === true)
      return false;
    return type === 'SPATIAL' ? special !== undefined : type !== 'FULLTEXT';
  };
  const indexes = Map.groupBy(parts, (part) => part.Key_name);
  const [first] = indexes.values().find((index) => index.every(isUsable)) ?? [];
  return first?.Index_type === 'SPATIAL' ? first.Key_name : undefined;
}
