import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { ObservedProcess } from './installation.ts';

/* Checks whether the installation is healthy enough for a planned restart or switchover. */

/** The maximum replication lag, in seconds. A replica with more lag could not take over quickly. */
const MAX_LAG_S = 3;

export const primaryIn = (operator: OperatorView | null): MemberView | undefined =>
  operator?.members.find(({ name }) => name === operator.primary);

/**
 * Explains why a member is not ready; undefined for the primary and for a replica that could be
 * promoted.
 */
export function whyNotReady(member: MemberView): string | undefined {
  const { name, role, counts, lagSeconds, heardSeconds = 0, markedErrant, work, problem } = member;
  if (role === 'primary') return undefined;
  if (role !== 'replica' || counts === false || markedErrant === true) {
    const detail = work ?? problem ?? undefined;
    const state = role === 'replica' ? 'being repaired' : role;
    return `${name} is ${state}${detail === undefined ? '' : ` (${detail})`}`;
  }
  // Check the heartbeat too, because a disconnected replica shows no lag while nothing is written.
  if (heardSeconds === null || heardSeconds > MAX_LAG_S)
    return `${name} is not receiving from the primary`;
  // Leave the actual lag out of the message. Each change of the message resets the maintenance
  // operation's timeout, so a varying lag would prevent a timeout.
  return (lagSeconds ?? 0) > MAX_LAG_S
    ? `${name} is more than ${MAX_LAG_S} s behind the primary`
    : undefined;
}

/**
 * Explains why the MySQL cluster is not healthy.
 * @param except a member that need not be ready
 * @returns undefined when there is a primary, and the other members are ready
 */
export function whyNotHealthy(operator: OperatorView | null, except?: string): string | undefined {
  if (operator === null) return 'the operator is not responding';
  if (operator.paused) return 'the operator is paused';
  const { situation = 'starting', decision, primary, members } = operator;
  // Strip durations from the message. Each change of the message resets the maintenance operation's
  // timeout, so a growing duration would prevent a timeout.
  const reason = decision?.reason?.replaceAll(/ for \d+ ms/g, '');
  const lacksPrimary = primary === null && decision?.kind !== 'standby';
  if (lacksPrimary || !['healthy', 'degraded'].includes(situation))
    return (
      reason ?? (situation === 'starting' ? 'the operator is starting' : 'there is no primary')
    );
  const reasons = members
    .filter(({ name }) => name !== except)
    .flatMap((one) => whyNotReady(one) ?? []);
  if (reasons.length > 0) return reasons.join('; ');
  if (situation === 'healthy' || except !== undefined) return undefined;
  return reason ?? 'the cluster is degraded';
}

/**
 * Describes a replica that is reloading its buffer pool after a restart, and would be a slow primary.
 * @param except a member that need not be warm
 */
export function whyNotWarm(operator: OperatorView | null, except?: string): string | undefined {
  const cold = operator?.members.find(
    ({ name, role, reloadedPercent }) =>
      name !== except && role === 'replica' && typeof reloadedPercent === 'number',
  );
  const percent = 10 * Math.floor((cold?.reloadedPercent ?? 0) / 10);
  return cold && `${cold.name} is reloading its buffer pool (${percent}%)`;
}

/** Why an operation that one site cannot run alone is refused; undefined without another site. */
export const whyNotWithOtherSite = (operator: OperatorView | null): string | undefined =>
  operator?.site && NOT_WITH_TWO_SITES;

export const NOT_WITH_TWO_SITES =
  'This is not supported while there are two sites. Run npx holdfast site remove on the writable site, and create the standby again afterward.';

/** Names the first process that is not running; undefined if all are running. */
export function whyNotRunning(processes: readonly ObservedProcess[]): string | undefined {
  const down = processes.find(({ state }) => state !== 'running');
  return down && `${down.name} is not running`;
}
