import { EMPTY_GTID_SET, sameGtidSet, type GtidSet } from '../../common/gtid/set.ts';

/**
 * How long a successful login counts as evidence that the primary is reachable, ms. While polls
 * time out, the operator keeps renewing this evidence, because it logs in again after each timeout.
 */
const LOGIN_MS = 2500;

/**
 * An observation of the primary and of its replicas' progress. Times are on the operator's
 * monotonic clock, ms.
 */
export interface PrimaryView {
  readonly primary: string;
  /** When the primary last responded to a poll. */
  readonly respondedAt: number;
  /** When commits began to hang according to the last response; `respondedAt` if none were hung. */
  readonly hungAt: number;
  /** When the primary last accepted a login; undefined if it never has. */
  readonly openedAt: number | undefined;
  /** The received GTID set of each other member. */
  readonly received: readonly GtidSet[];
  readonly now: number;
}

/**
 * Detects a primary with a hung disk from three signs:
 * 1. The primary accepts logins, so it is reachable.
 * 2. The operator's status query hangs, because it reads a table and so may need the disk.
 * 3. The replicas receive no new transactions. Replication heartbeats do not count, because they
 * continue despite a hung disk.
 */
export class HungDisk {
  #last:
    | { readonly primary: string; readonly received: readonly GtidSet[]; readonly at: number }
    | undefined;

  /**
   * Returns how long the disk has appeared hung, ms, or 0 if the disk does not appear hung. Call
   * this method with each observation.
   */
  lastingMs({ primary, respondedAt, hungAt, openedAt, received, now }: PrimaryView): number {
    const last = this.#last;
    const isSame =
      last?.primary === primary &&
      received.every((set, index) => sameGtidSet(set, last.received[index] ?? EMPTY_GTID_SET));
    const at = isSame ? last.at : now;
    if (!isSame) this.#last = { primary, received, at };
    const acceptsLogins =
      openedAt !== undefined && openedAt > respondedAt && now - openedAt <= LOGIN_MS;
    return acceptsLogins ? now - Math.max(hungAt, at) : 0;
  }
}
