import { lineageOf } from '../common/mysql/lineage.ts';
import { readMark, FOREIGN_ROWS } from '../common/mysql/unlogged-mark.ts';

/**
 * Returns a member's data variant: an identifier of the changes that it may have received outside
 * the binary log, or an empty string if there are none. A transaction that one member applied is
 * only known to apply cleanly to data of the same variant.
 * @param storedMark see common/mysql/unlogged-mark.ts
 */
export function variantOf(storedMark: string, serverUuid: string): string {
  const { state, generation, origin, cause } = readMark(storedMark, serverUuid);
  // Rows in non-InnoDB tables (`FOREIGN_ROWS`) do not start a new variant. A new variant needs a
  // new full backup, which those rows prevent.
  const isShared = state === 'none' || state === 'keep' || cause === FOREIGN_ROWS;
  return isShared ? generation : `${generation}|${lineageOf(origin)}|${cause}`;
}
