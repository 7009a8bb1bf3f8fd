import { lineageOf } from '../common/mysql/lineage.ts';
import { FOREIGN_ROWS } from '../operator/decide/unlogged.ts';
import { readMark } from '../operator/mysql/unlogged-mark.ts';

/**
 * Names the data that a member may have received outside of the binary log; empty if there is none.
 * A transaction that one member has applied is known to apply only to data of the same variant.
 * @param storedMark see operator/mysql/unlogged-mark.ts
 */
export function variantOf(storedMark: string, serverUuid: string): string {
  const { state, generation, origin, cause } = readMark(storedMark, serverUuid);
  // Rows outside of InnoDB prevent full backups, so a new variant could never be restored.
  const isShared = state === 'none' || state === 'keep' || cause === FOREIGN_ROWS;
  return isShared ? generation : `${generation}|${lineageOf(origin)}|${cause}`;
}
