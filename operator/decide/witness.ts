import { ACCEPT_LOSS } from './decision.ts';
import type { ReachableMember, MemberStatus } from './observation.ts';

/*
 * Decides which members can form a failover quorum when replicas may have lost unsynced writes. See
 * docs/internals/durability.md.
 */

type Members = readonly ReachableMember[];

/** Whether the member acknowledged unsynced commits, restarted, and has not caught up since. */
export const mayHaveForgotten = ({ guarantor, skipsSyncs }: MemberStatus): boolean =>
  guarantor !== undefined && !skipsSyncs;

/** Whether a replica runs with its configured durability, and has every commit it acknowledged. */
export const isInItsMode = (status: MemberStatus): boolean =>
  status.durability === 'received' ? status.skipsSyncs : !mayHaveForgotten(status);

/**
 * Returns the members that can vouch for every write they acknowledged: either they cannot have
 * lost any in a restart, or the primary that sent those writes (their guarantor) is also in the
 * list.
 * @param counting members that count toward the quorum
 */
export const witnessesAmong = (counting: Members): Members =>
  counting.filter(
    ({ status }) =>
      !mayHaveForgotten(status) || counting.some(({ name }) => name === status.guarantor),
  );

/**
 * Explains why a failover among these members could lose a write that one of them acknowledged and
 * then lost in a restart.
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
