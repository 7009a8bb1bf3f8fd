import type { Mutex } from '../../common/async/mutex.ts';
import type { Failover } from '../decide/decision.ts';
import type { Journal } from '../journal.ts';
import type { MemberControl } from '../mysql/control.ts';
import type { Locks } from '../mysql/locks.ts';
import { NotLeadingError } from '../mysql/member-lock.ts';
import type { ClusterWatch } from '../observe/cluster.ts';
import type { Clock, Platform, Tally } from '../ports.ts';

/** What every step works with. */
export interface Context {
  readonly platform: Platform;
  readonly clock: Clock;
  readonly locks: Locks;
  readonly watch: ClusterWatch;
  readonly journal: Journal;
  readonly tally: Tally;
  /** Runs statements on a member; by the member's name. */
  readonly controls: ReadonlyMap<string, MemberControl>;
  /**
   * Members give up their data one after the other: two at once could rely on each other's copy.
   */
  readonly wiping: Mutex;
  /** The last time that a promotion made each member a follower. It does not wait for that. */
  readonly followings: Map<string, Promise<void>>;
  /** N − A: so many members must be fenced, hold a promise, or be locked. */
  readonly quorum: number;
  /** A: so many replicas must acknowledge a commit. */
  readonly acknowledgments: number;
}

/**
 * The same context for one task. Its statements are refused once the signal is aborted, or
 * once this operator has lost its locks. Taking them again does not help: another operator
 * may have acted in between.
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
 * Runs statements on a member.
 * @throws Error when there is no such member
 */
export function controlOf({ controls }: Context, name: string): MemberControl {
  const control = controls.get(name);
  if (control !== undefined) return control;
  throw new Error(
    `Unknown member ${name}. The configured members are ${[...controls.keys()].join(', ')}.`,
  );
}

/** A change of the primary was given up on purpose. */
export class AbandonedError extends Error {}

/** A step that cannot be taken now. The remedy says what would help. */
export class RefusedError extends Error {
  override name = 'RefusedError';
  readonly remedy: string;
  constructor(message: string, remedy: string) {
    super(message);
    this.remedy = remedy;
  }
}

/**
 * How long the others get once enough members have been looked at or fenced, ms. After a drain the
 * old primary is among those and may soon be gone, so a late replica is worth waiting for.
 */
export const graceFor = ({ drain, awaited }: Failover): number =>
  drain || awaited !== undefined ? 1000 : 150;

/** When {@link settleEnough} stops waiting. */
interface Enough {
  /** So many tasks must succeed. */
  readonly enough: number;
  /** How long the others get after that, ms. */
  readonly graceMs: number;
}

/**
 * Waits until all tasks have ended, or until enough have succeeded and a grace period is over. So
 * one member that hangs does not hold up the others.
 * @returns the results so far, without failures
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

/** One member's way back. */
export interface Rejoining {
  readonly member: string;
  readonly primary: string;
  /** Ends the work between two steps. */
  readonly signal: AbortSignal;
  /** Told how far it is, for the status. */
  readonly report: (text: string) => void;
}
