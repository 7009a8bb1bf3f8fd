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
   * The number of acknowledgments that the epoch row needs. It is 0 if an administrator accepted
   * data loss, since there may be no replica left.
   */
  readonly acknowledgments: number;
  /**
   * If set, the promoted member accepts no writes, and only passes its transactions on to the
   * member named here.
   */
  readonly relayTo?: string | undefined;
}
