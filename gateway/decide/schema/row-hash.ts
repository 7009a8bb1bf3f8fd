/**
 * Whether an ALTER TABLE sorts the rows as the status advises. Another ORDER BY may have ties, and
 * MySQL ignores any ORDER BY if the statement adds a key that can be the clustered index.
 */
export const sortsByHash = (has: (word: string) => boolean): boolean =>
  has('order') && has('holdfast_row_hash') && !['primary', 'unique', 'serial'].some(has);
