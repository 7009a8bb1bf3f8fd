import { lineageOf } from '../../../common/mysql/lineage.ts';
import { readMark, FOREIGN_ROWS } from '../../../common/mysql/unlogged-mark.ts';

/**
 * Returns a member's data variant: a string that identifies any changes made to the member's data
 * without binary logging. The string is empty if there are no such changes. A member's binlogs are
 * only guaranteed to apply to a backup of the same variant.
 * @param storedMark the member's record of such changes; see common/mysql/unlogged-mark.ts
 */
export function variantOf(storedMark: string, serverUuid: string): string {
  const { state, generation, origin, cause } = readMark(storedMark, serverUuid);
  // Keep the same variant if the member is marked because of rows in non-InnoDB tables
  // (`FOREIGN_ROWS`). Changing the variant would require a new full backup, which cannot be taken
  // while such rows exist.
  const isShared = state === 'none' || state === 'keep' || cause === FOREIGN_ROWS;
  return isShared ? generation : `${generation}|${lineageOf(origin)}|${cause}`;
}
