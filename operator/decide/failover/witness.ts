import { ACCEPT_LOSS } from '../decision.ts';
import type { ReachableMember, MemberStatus } from '../observation.ts';

/*
 * Decides which members can form a failover quorum when replicas may have lost unsynced writes. See
 * docs/internals/durability.md.
 */

type Members = readonly ReachableMember[];

/**
 * Whether the member may have lost commits in a restart. That is the case if it acknowledged
 * commits without syncing them to disk, and has not caught up since the restart.
 */
export const mayHaveForgotten = ({ guarantor, skipsSyncs }: MemberStatus): boolean =>
  guarantor !== undefined && !skipsSyncs;

/** Whether a replica runs with its configured durability, and has every commit it acknowledged. */
export const isInItsMode = (status: MemberStatus): boolean =>
  status.durability === 'received' ? status.skipsSyncs : !mayHaveForgotten(status);

/**
 * Returns the members for which a failover can recover every write that the member acknowledged. A
 * member qualifies if it cannot have lost writes in a restart. A member that may have lost writes
 * qualifies only if the primary that sent them (its guarantor) is in `counting`.
 * @param counting members that count toward the quorum
 */
export const witnessesAmong = (counting: Members): Members =>
  counting.filter(
    ({ status }) =>
      !mayHaveForgotten(status) || counting.some(({ name }) => name === status.guarantor),
  );

/**
 * Explains why a failover among these members is unsafe, if one of them may have lost an
 * acknowledged write in a restart.
 * @param counting members that count toward the quorum
 * @param needed the size of a quorum
 */
export function whyNoWitnesses(
  counting: Members,
  needed: number,
): { readonly reason: string; readonly remedy: string } | undefined {
  const witnesses = witnessesAmong(counting);
  const doubted = counting.filter((member) => !witnesses.includes(member));
  if (doubted.length === 0 || witnesses.length >= needed) return undefined;
  const names = doubted.map(({ name }) => name).join(' and ');
  const guarantors = [...new Set(doubted.map(({ status }) => status.guarantor))].join(' and ');
  return {
    reason:
      `${names} restarted after acknowledging writes without syncing them ` +
      `(mysql.durability: received), so the latest writes may be only on ${guarantors}`,
    remedy:
      `Start ${guarantors} with its existing data directory. ` +
      `If that data is permanently lost, run ${ACCEPT_LOSS}.`,
  };
}
