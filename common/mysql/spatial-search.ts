/** A row of `SHOW INDEX`, which lists the indexes in the order in which MySQL considers them. */
export type IndexPart = Readonly<
  Record<'Key_name' | 'Index_type' | 'Visible', string> & { Column_name: string | null }
>;

/**
 * Without a primary key, MySQL applies a logged update or delete by the first index that it considers
 * usable, and a SPATIAL one never finds the row.
 * @param withSrid the table's columns that have an SRID. MySQL ignores a SPATIAL index on any other
 * @returns the name of that index, if it is a SPATIAL one
 */
export function spatialSearchIndex(
  parts: readonly IndexPart[],
  withSrid: readonly string[],
): string | undefined {
  const isUsable = ({ Visible, Index_type: type, Column_name: column }: IndexPart): boolean =>
    Visible === 'YES' &&
    column !== null &&
    (type === 'SPATIAL' ? withSrid.includes(column) : type !== 'FULLTEXT');
  const indexes = Map.groupBy(parts, (part) => part.Key_name);
  const [first] = indexes.values().find((index) => index.every(isUsable)) ?? [];
  return first?.Index_type === 'SPATIAL' ? first.Key_name : undefined;
}
