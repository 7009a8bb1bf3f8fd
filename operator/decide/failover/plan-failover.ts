import type { Decision, Situation } from '../decision.ts';
import type { ClusterObservation } from '../observation.ts';
import { mayFence } from '../quorum.ts';
import { awaitedPrimary, COLD_START_MS } from './cold-start.ts';
import { fenceWithoutHungDisk } from './disk.ts';

/** The reason for a failover, and its options. */
interface Reason {
  readonly reason: string;
  /** The old primary, where one is known. */
  readonly from?: string;
  /** The old primary still responds, and clients may be connected to it. */
  readonly isOpen?: boolean;
  /**
   * Whether to drain the old primary's clients first, even if fencing would be safe without
   * draining.
   */
  readonly drain?: boolean;
  readonly prefer?: string | undefined;
}

/** Decides on a failover, if enough members can be fenced. */
export function planFailover(
  observation: ClusterObservation,
  situation: Situation,
  why: Reason,
): Decision {
  const { members } = observation;
  const { reason, from, isOpen = false, drain = false, prefer } = why;
  const openPrimary = isOpen ? from : undefined;
  // A stalled primary cannot take the place of a replica.
  const reduced = situation === 'stalled' ? undefined : fenceWithoutHungDisk(members, openPrimary);
  const canDrain = reduced === undefined || reduced.without !== from;
  const verdict = reduced ?? mayFence(members, openPrimary);
  if (verdict.kind === 'too-few') {
    return {
      kind: 'refuse',
      situation,
      reason: `${reason}; ${verdict.reason}`,
      remedy: verdict.remedy,
    };
  }
  const awaited = awaitedPrimary(observation);
  if (awaited !== undefined && !verdict.fence.includes(awaited)) {
    const waiting =
      `${awaited}, the last primary, has ${COLD_START_MS / 1000} s to start, because promoting ` +
      'another member could make an upgrade of MySQL irreversible';
    return { kind: 'wait', situation: 'no-primary', reason: waiting };
  }
  return {
    kind: 'failover',
    situation,
    reason,
    from,
    drain: (drain && canDrain) || verdict.drain,
    fence: verdict.fence,
    prefer: prefer ?? awaited ?? firstToStay(observation, verdict.fence),
    ...(awaited !== undefined && { awaited }),
  };
}

/**
 * Chooses the preferred failover candidate while some members are about to be stopped: the first
 * member in `names` that will keep running. If no member is about to be stopped, there is no
 * preference and the result is undefined.
 */
const firstToStay = (
  { leaving }: ClusterObservation,
  names: readonly string[],
): string | undefined =>
  leaving.length === 0 ? undefined : names.find((name) => !leaving.includes(name));
