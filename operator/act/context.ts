import type { LimitFunction } from 'p-limit';
import { FIRST_SITE } from '../../common/mysql/sites.ts';
import type { PendingComparisons } from '../compare/pending.ts';
import type { Failover } from '../decide/decision.ts';
import type { Journal } from '../journal.ts';
import type { MemberControl } from '../mysql/control.ts';
import type { Locks } from '../mysql/locks/locks.ts';
import { NotLeadingError } from '../mysql/locks/member-lock.ts';
import type { ClusterWatch } from '../observe/cluster.ts';
import type { Clock, Platform, Tally } from '../ports.ts';
import type { PeerWatch } from '../site/peer.ts';
import type { WarmthMonitor } from '../warmth/monitor.ts';

/** The dependencies and shared state of all failover and repair steps. */
export interface Context {
  readonly platform: Platform;
  readonly clock: Clock;
  readonly locks: Locks;
  readonly watch: ClusterWatch;
  readonly peer: PeerWatch;
  readonly warmth: WarmthMonitor;
  readonly comparisons: PendingComparisons;
  readonly journal: Journal;
  readonly tally: Tally;
  /** The interface for running statements on each member, keyed by member name. */
  readonly controls: ReadonlyMap<string, MemberControl>;
  /**
   * Serializes the decisions to wipe a member, which require that another member keeps the data.
   * Without this lock, two members could be wiped at once, each on the assumption that the other
   * keeps the data.
   */
  readonly wiping: LimitFunction;
  /**
   * After a promotion, background tasks make the other members replicas of the new primary. This
   * map holds each member's latest task. The promotion does not wait for the tasks to finish.
   */
  readonly followings: Map<string, Promise<void>>;
  /**
   * The number of members that a failover must lock and fence: all members minus `acknowledgments`,
   * so 2 of 3.
   */
  readonly quorum: number;
  /** The number of replicas that must acknowledge each commit. */
  readonly acknowledgments: number;
}

/**
 * Derives a context for one task. The context blocks the task's SQL statements once the signal
 * aborts or this operator loses its leader election locks. The task stays blocked even if the locks
 * are regained, because another operator may have changed the cluster in between.
 */
export function forTask(context: Context, signal: AbortSignal): Context {
  const { term } = context.locks;
  const guard = (): void => {
    signal.throwIfAborted();
    if (context.locks.term === term && context.locks.leads) return;
    throw new NotLeadingError('this operator has lost its leader election locks in MySQL');
  };
  const controls = [...context.controls].map(
    ([name, one]) => [name, one.guardedBy(guard)] as const,
  );
  return { ...context, controls: new Map(controls) };
}

/**
 * Returns the interface for running statements on the named member.
 * @throws Error when there is no such member
 */
export function controlOf({ controls }: Context, name: string): MemberControl {
  const control = controls.get(name);
  if (control !== undefined) return control;
  throw new Error(
    `Unknown member ${name}. The configured members are ${[...controls.keys()].join(', ')}.`,
  );
}

/** The ID of this site. */
export const ownSite = ({ platform }: Context): string => platform.sites?.read()?.id ?? FIRST_SITE;

/** The other site's ID, if the plan only hands the writes over to it. */
export const handOverOf = (context: Context, { site }: Failover): string | undefined =>
  site === ownSite(context) ? undefined : site;

/** A failover or switchover was deliberately canceled. */
export class AbandonedError extends Error {}

/** A step cannot proceed now. `remedy` tells the administrator how to unblock it. */
export class RefusedError extends Error {
  override name = 'RefusedError';
  readonly remedy: string;
  constructor(message: string, remedy: string) {
    super(message);
    this.remedy = remedy;
  }
}

/**
 * How long a failover waits for the third member once two members (a quorum) have been polled or
 * fenced, ms. The wait is longer if the old primary stopped writes gracefully (a drain). The old
 * primary is then one of the two and may shut down soon, so the quorum may need the third member.
 */
export const graceFor = ({ drain, awaited }: Failover): number =>
  drain || awaited !== undefined ? 1000 : 150;

/** The conditions under which {@link settleEnough} stops waiting. */
interface Enough {
  /** The number of tasks that must succeed. */
  readonly enough: number;
  /** How long to wait for the remaining tasks once enough have succeeded, ms. */
  readonly graceMs: number;
}

/**
 * Waits until all tasks have ended, or until `enough` tasks have succeeded and `graceMs` has passed
 * since then. One hung member therefore cannot block the caller.
 * @returns the results of the tasks that have succeeded so far
 */
export async function settleEnough<T>(
  clock: Clock,
  tasks: readonly Promise<T>[],
  { enough, graceMs }: Enough,
): Promise<readonly T[]> {
  const done: T[] = [];
  const { promise: reached, resolve } = Promise.withResolvers<void>();
  const all = tasks.map((task) =>
    task.then(
      (value) => {
        done.push(value);
        if (done.length >= enough) resolve();
      },
      () => undefined,
    ),
  );
  await Promise.race([
    Promise.all(all),
    reached.then(() => (graceMs > 0 ? clock.sleep(graceMs) : undefined)),
  ]);
  return [...done];
}

/** A task that makes a member a replica of the primary again. */
export interface Rejoining {
  readonly member: string;
  readonly primary: string;
  /** Cancels the task between two steps. */
  readonly signal: AbortSignal;
  /** Called with a progress message for the cluster status. */
  readonly report: (text: string) => void;
}
