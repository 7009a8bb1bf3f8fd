import type { Decision } from '../decision.ts';
import type { ClusterObservation, Load, MemberObservation } from '../observation.ts';

/**
 * The number of running sessions at which a primary counts as overloaded. Fewer sessions cannot
 * starve a commit of CPU for seconds.
 */
const MANY_SESSIONS = 32;
/**
 * If a file operation has been pending this long, a stall is blamed on the disk and not on
 * overload.
 */
const DISK_WAIT_MS = 1000;
/**
 * Even an overloaded primary is replaced after this long without progress, because sessions also
 * pile up in a deadlocked mysqld.
 */
const BUSY_MS = 20_000;
/**
 * The minimum time that an overloaded primary gets to recover, if the operator recently replaced
 * another primary for not responding or not committing. This delay keeps heavy load from causing
 * one failover after another.
 */
const DAMPING_MS = 5000;
const MAX_DOUBLINGS = 4;

/** Whether many sessions compete for the CPU, and none is stuck on the disk. */
export const isBusy = ({ running, diskWaitMs }: Load): boolean =>
  running >= MANY_SESSIONS && diskWaitMs < DISK_WAIT_MS;

/** The expired timeout that would normally trigger a failover. */
interface Timeout {
  /** How long the primary has been silent or stalled. */
  readonly forMs: number;
  /** The normal failover timeout for an unresponsive or stalled primary, whichever applies. */
  readonly timeoutMs: number;
  /** The primary responds to the operator, but no replica receives data from the primary. */
  readonly isCutOff?: boolean;
}

/**
 * Defers the failover of a primary that is merely overloaded. A failover would not help: the
 * clients would move the same load to the new primary, and would all have to log in again.
 * Overload is judged from the latest sample of the primary's sessions. A frozen primary yields no
 * new samples, so a sample older than the failover timeout is ignored. After a recent failover,
 * older samples are accepted too (see DAMPING_MS).
 * @returns undefined if overload does not explain why the primary timed out
 */
export function waitIfBusy(
  { recentTimeouts = 0 }: ClusterObservation,
  { name, load, status }: MemberObservation,
  { forMs, timeoutMs, isCutOff = false }: Timeout,
): Decision | undefined {
  if (load === undefined || !isBusy(load) || status?.isDiskFull === true) return undefined;
  const factor = 2 ** Math.min(recentTimeouts, MAX_DOUBLINGS);
  if (forMs >= BUSY_MS * factor) return undefined;
  const isPartitioned = load.awaitsAcknowledgment && isCutOff;
  const dampingMs = recentTimeouts === 0 ? 0 : (DAMPING_MS * factor) / 2;
  const isAlive = load.ageMs < Math.max(timeoutMs, dampingMs);
  if (!isAlive || (isPartitioned && forMs >= dampingMs)) return undefined;
  return {
    kind: 'wait',
    situation: 'suspected',
    reason:
      `${name} is overloaded by ${load.running} running sessions, which a failover would only` +
      ' move to another member: reduce the load, or add CPU',
  };
}
