import type { MemberAddress } from '../common/mysql/members.ts';

/**
 * What the operator needs from the place where it runs. `local/` and `kubernetes/` implement it.
 */
export interface Platform {
  /** All N members of the whole cluster, in a stable order. */
  readonly members: readonly MemberAddress[];
  /** Whether the cluster has ever had data. Must be quick: every decision asks. */
  readonly initialized: () => boolean;
  /**
   * Records durably that the cluster has data from now on. May be repeated.
   * @throws Error when that fails; the first start must not go on then
   */
  readonly markInitialized: () => Promise<void>;
  /** Whether a person has paused the operators. Must be quick: every decision asks. */
  readonly paused: () => boolean;
  /** Records that for all of them. @throws Error */
  readonly recordPause: (paused: boolean) => Promise<void>;
  /**
   * Whether this operator may end another operator's sessions to take their locks: it must hold
   * the lease, as read after its last change. Without a lease, as on one machine: never.
   */
  readonly mayTakeLocks: () => Promise<boolean>;
  /** Whether another operator holds the lease, and so should get free locks first. */
  readonly yields: () => boolean;
  /** What the platform knows about a member's process. Must be quick: every decision asks. */
  readonly notice: (member: string) => MemberNotice;
  /** The free space at a member's data directory, if the members run on the operator's machine. */
  readonly freeBytes?: (directory: string) => Promise<number>;
  /** How many threads of a mysqld are running or waiting for a CPU. */
  readonly runnableThreads?: (member: SilentMember) => Promise<number>;
}

/** A member that has yet to respond to a query. */
export interface SilentMember {
  readonly address: MemberAddress;
  /** Its data directory. */
  readonly directory: string;
  /** How many clients were connected at its last response. */
  readonly sessions: number;
  /** The age of the first query that it has not responded to. */
  readonly silentMs: number;
}

/** What a platform knows about a member's process. */
export interface MemberNotice {
  /** Somebody else is about to stop it, or has just removed it. */
  readonly leaving: boolean;
  /** A rollout will replace it. */
  readonly outdated: boolean;
}

/** Nothing is known. */
export const NO_NOTICE: MemberNotice = { leaving: false, outdated: false };

/** Time. Tests and the simulation have their own. */
export interface Clock {
  /** Monotonic, ms. */
  readonly now: () => number;
  /**
   * Waits.
   * @param signal ends the wait early; the promise then rejects with its reason
   */
  readonly sleep: (ms: number, signal?: AbortSignal) => Promise<void>;
  /**
   * Calls a function once, later. Does not keep the process alive.
   * @returns a function that cancels the call
   */
  readonly after: (ms: number, call: () => void) => () => void;
}

/** Counts what the operator does, for `/metrics`. */
export interface Tally {
  readonly failover: (situation: string) => void;
  readonly switchover: () => void;
  readonly refusal: (situation: string) => void;
  readonly reseed: (member: string) => void;
  /** Errant transactions that can still be read in the binlogs of a re-seeded member. */
  readonly errantSaved: (member: string, transactions: number) => void;
  /** From the old primary's last answer until the new one takes writes, ms. */
  readonly writeGap: (ms: number) => void;
}
