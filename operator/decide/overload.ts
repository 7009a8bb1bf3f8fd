import type { Decision } from './decision.ts';
import type { ClusterObservation, Load, MemberObservation } from './observation.ts';

/** The overload threshold. Fewer running sessions cannot starve a commit of CPU for seconds. */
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
 * If a silent or stalled primary was replaced recently, an overloaded one gets at least this long
 * to recover, so that load does not cause repeated failovers.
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
  /** The normal timeout for that condition. */
  readonly timeoutMs: number;
  /** The primary responds to the operator, but no replica hears from it. */
  readonly isCutOff?: boolean;
}

/**
 * Defers the failover of a primary that is only overloaded: its clients would take the same load to
 * the next member, and add their logins. A load sample older than the normal timeout is ignored, so
 * that it does not delay the first failover of a frozen primary.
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
