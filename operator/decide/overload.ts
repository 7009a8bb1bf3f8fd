import type { Decision } from './decision.ts';
import type { ClusterObservation, Load, MemberObservation } from './observation.ts';

/** The overload threshold. Fewer running sessions cannot starve a commit of CPU for seconds. */
const MANY_SESSIONS = 32;
/** A file operation that has lasted this long explains a stall, whatever the load. */
const DISK_WAIT_MS = 1000;
/** Sessions also pile up in a deadlocked mysqld, so a busy one must make progress this often. */
const BUSY_MS = 20_000;
/** The minimum wait for a busy primary after a timeout has recently caused one failover. */
const DAMPING_MS = 5000;
const MAX_DOUBLINGS = 4;

/** Whether many sessions compete for the CPU, and none is stuck on the disk. */
export const isBusy = ({ running, diskWaitMs }: Load): boolean =>
  running >= MANY_SESSIONS && diskWaitMs < DISK_WAIT_MS;

/** The expired timeout that would normally trigger a failover. */
interface Timeout {
  /** How long the primary has been silent or stalled. */
  readonly forMs: number;
  /** The normal timeout for that condition. */
  readonly timeoutMs: number;
  /** The primary responds to the operator, but no replica hears from it. */
  readonly isCutOff?: boolean;
}

/**
 * Defers the failover of a primary that is only overloaded: its clients would take the same load to
 * the next member, and add their logins. A sample expires within the timeout, so that it does not
 * delay the first failover after a freeze.
 * @returns undefined if load does not explain the timeout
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
