import { EMPTY_GTID_SET, sameGtidSet, type GtidSet } from '../../common/gtid/set.ts';

/**
 * An older login says nothing about now, ms. After each question without an
 * answer there is a new one.
 */
const LOGIN_MS = 2500;

/**
 * What is known of the primary, and of what has reached its replicas. Times are on the
 * operator's monotonic clock, ms.
 */
export interface PrimaryView {
  readonly primary: string;
  /** When it last answered. */
  readonly respondedAt: number;
  /**
   * Since when its commits have hung, as far as that answer says; the time of the
   * answer when they did not.
   */
  readonly hungAt: number;
  /** When it last accepted a login; undefined: never. */
  readonly openedAt: number | undefined;
  /** What each of the other members has received. */
  readonly received: readonly GtidSet[];
  readonly now: number;
}

/**
 * Notices a primary whose disk hangs: it accepts logins and answers no question, while its
 * replicas receive nothing new. Its heartbeats go on, so they say nothing. mysqld may need the
 * disk for the status itself (it reads the epoch row). A primary that cannot
 * be reached accepts no login.
 */
export class HungDisk {
  #last:
    | { readonly primary: string; readonly received: readonly GtidSet[]; readonly at: number }
    | undefined;

  /** For how long that has been so, ms; 0 when it is not. To be called at each look. */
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
