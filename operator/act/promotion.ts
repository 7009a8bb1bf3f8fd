import type { MemberStatus } from '../decide/observation.ts';

/** A fenced member, with its status as read after the fence. */
export interface PromotionMember {
  readonly name: string;
  readonly status: MemberStatus;
}

/** The member to promote, and those that follow it at once. */
export interface Promotion extends PromotionMember {
  readonly epoch: number;
  readonly followers: readonly PromotionMember[];
  /**
   * Acknowledgments that its epoch row needs: A, or 0 where a person accepted a loss,
   * since there may be no follower left.
   */
  readonly acknowledgments: number;
  /** It only passes its transactions on to this member, and lets no client write. */
  readonly relayTo?: string | undefined;
}
