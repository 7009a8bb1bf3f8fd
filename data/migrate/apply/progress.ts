import { type GtidEvent, gtidOf } from '../../../common/binlog/gtid-event.ts';
import { GtidTally, holds } from '../../../common/binlog/reader.ts';
import { formatGtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { Unavailable } from '../errors.ts';
import { hasReached, type MigrationPosition } from '../position.ts';
import type { StreamedPart } from '../stream/stream.ts';

/**
 * Tracks the binary log position up to which changes are applied. A GTID set can be long, so it is
 * formatted only on demand.
 */
export class Progress {
  readonly #tally: GtidTally;
  #position: MigrationPosition;
  /** The last transaction added, if `#position` has not been updated for it yet. */
  #latest: GtidEvent | undefined;

  constructor(from: MigrationPosition) {
    this.#position = from;
    this.#tally = new GtidTally(parseGtidSet(from.kind === 'gtid' ? from.executed : ''));
  }

  get position(): MigrationPosition {
    if (this.#latest !== undefined) {
      const last = { gtid: gtidOf(this.#latest), committedAt: this.#latest.committedAt };
      this.#position = { kind: 'gtid', executed: formatGtidSet(this.#tally.set), last };
      this.#latest = undefined;
    }
    return this.#position;
  }

  add({ transaction, end, isLast }: StreamedPart): void {
    if (!isLast) return;
    if (end !== undefined) this.#position = end;
    else if (transaction !== undefined) {
      this.#tally.add(transaction);
      this.#latest = transaction;
    }
  }

  isAt(other: MigrationPosition): boolean {
    return hasReached(this.position, other) && hasReached(other, this.position);
  }

  /**
   * Whether the next transaction, or piece of a large one, may be applied without passing the
   * position `stopAt`. All pieces of a transaction get the same result.
   */
  admits({ transaction, changes }: StreamedPart, stopAt: MigrationPosition | undefined): boolean {
    if (stopAt === undefined || transaction === undefined) return true;
    if (stopAt.kind === 'gtid' && holds(parseGtidSet(stopAt.executed), transaction)) return true;
    if (hasReached(this.position, stopAt)) return false;
    // A transaction outside the GTID set `stopAt` is still allowed if it changes no migrated data.
    // Such a transaction can come before the stop position, because `stopAt` omits transactions in
    // other databases that were still committing when `stopAt` was read.
    if (
      stopAt.kind === 'file' ||
      changes.every(({ kind }) => kind === 'savepoint' || kind === 'statement')
    )
      return true;
    throw new Unavailable(
      `Cannot pause for a verification: ${gtidOf(transaction)} is logged out of order`,
    );
  }
}
