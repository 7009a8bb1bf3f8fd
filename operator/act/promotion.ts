import type { MemberStatus } from '../decide/observation.ts';

/** A fenced member, with its status as read after the fence. */
export interface PromotionMember {
  readonly name: string;
  readonly status: MemberStatus;
}

/** The member to promote, and the members that replicate from it immediately. */
export interface Promotion extends PromotionMember {
  readonly epoch: number;
  readonly followers: readonly PromotionMember[];
  /**
   * How many replicas must acknowledge the commit that records the new epoch. This is 0 if an
   * administrator accepted data loss, since there may be no replica left.
   */
  readonly acknowledgments: number;
  /**
   * Set during a MySQL upgrade if this promotion is only an intermediate step. The promoted member
   * accepts no writes, and replicates its transactions to the member named here, which is to be
   * promoted next.
   */
  readonly relayTo?: string | undefined;
  /** The other site's ID, if the member only records that the writes move there. */
  readonly handOverTo?: string | undefined;
}
