import { Problem } from '../../../common/errors/problem.ts';

/* How status, doctor and refusals name a member that `holdfast pause MEMBER` has taken out. */

type Processes = readonly { readonly name: string; readonly isPaused?: true }[];

export const pausedMember = (processes: Processes): string | undefined =>
  processes.find(({ isPaused }) => isPaused)?.name;

/** The command that brings a member back. @param shard omitted for shard 0 */
export const resumeCommand = (member: string, shard = 0): string =>
  `npx holdfast resume ${member}${shard === 0 ? '' : ` --shard ${shard}`}`;

/** Names the paused member and the remedy, without a final period; undefined if there is none. */
export function whyPaused(processes: Processes, shard = 0): string | undefined {
  const member = pausedMember(processes);
  return (
    member &&
    `${member} is paused for maintenance. Bring it back with ${resumeCommand(member, shard)}`
  );
}

/**
 * Refuses an operation that needs all members, while one is paused.
 * @param operation completes "Cannot …"
 * @throws Problem
 */
export function requireAllMembers(operation: string, processes: Processes, shard = 0): void {
  const reason = whyPaused(processes, shard);
  if (reason !== undefined)
    throw new Problem(`Cannot ${operation}: ${reason}`, { code: 'OPERATION_REFUSED' });
}
