import type { MemberAddress } from '../common/mysql/members.ts';
import type { Site } from '../common/mysql/sites.ts';
import type { ProxyRoute, SyncProxyReport } from '../common/mysql/sync-proxy.ts';

/** The operator's interface to its platform. `local/` and `kubernetes/` implement it. */
export interface Platform {
  /** All members of the cluster, in a stable order. */
  readonly members: readonly MemberAddress[];
  /** Whether the cluster has ever had data. Called for every decision, so it must be fast. */
  readonly initialized: () => boolean;
  /**
   * Durably records that the cluster has data. Idempotent.
   * @throws Error when that fails, in which case the bootstrap must not continue
   */
  readonly markInitialized: () => Promise<void>;
  /**
   * Whether an administrator has paused the operators. Called for every decision, so it must be
   * fast.
   */
  readonly paused: () => boolean;
  /**
   * Pauses or resumes all operators.
   * @throws Error if the change cannot be recorded
   */
  readonly recordPause: (paused: boolean) => Promise<void>;
  /**
   * Whether this operator may kill another operator's sessions to take their leader election locks.
   * True only if a fresh read of the Kubernetes Lease shows this operator as the holder. Always
   * false on a single machine, which has no Lease.
   */
  readonly mayTakeLocks: () => Promise<boolean>;
  /**
   * Whether another operator holds the Kubernetes Lease. If so, this operator waits before taking
   * free leader election locks in MySQL, so that the Lease holder can take them first.
   */
  readonly yields: () => boolean;
  /**
   * Whether another operator holds the Lease and has just shown a sign of life, so that this one
   * may idle. The platform must nudge the control loop when that ends.
   */
  readonly isRelieved?: () => boolean;
  /**
   * Whether a member is about to be stopped, or has yet to be updated by a rollout. The operator
   * calls this function before every decision, so the function must be fast.
   */
  readonly notice: (member: string) => MemberNotice;
  /** The free space at a member's data directory, if the members run on the operator's machine. */
  readonly freeBytes?: (directory: string) => Promise<number>;
  /** The size of that directory's volume, under the same condition. */
  readonly volumeBytes?: (directory: string) => Promise<number>;
  /** Whether a backup process archives the binary logs. Default: false. */
  readonly hasBackups?: boolean;
  /** How many threads of a mysqld are running or waiting for a CPU. */
  readonly runnableThreads?: (member: SilentMember) => Promise<number>;
  /** The sync proxy of each member, by the member's name. Without one, a replica connects directly. */
  readonly syncProxies?: ReadonlyMap<string, SyncProxyAccess>;
  /** Absent if the platform does not support a standby site. */
  readonly sites?: SiteRecord;
}

/** The durable record of which site this is, and where the other one is. */
export interface SiteRecord {
  /** Called for every decision, so it must be fast. */
  readonly read: () => Site | undefined;
  /** @throws Error if the change cannot be recorded */
  readonly record: (site: Site) => Promise<void>;
  /** The CA certificate (PEM) that verifies both sites' gateways, and its path on the members. */
  readonly ca: string;
  readonly caFile: string;
}

/** The operator's access to one member's sync proxy. */
export interface SyncProxyAccess {
  readonly routes: readonly ProxyRoute[];
  /** @throws Error if the proxy does not respond in time */
  readonly poll: (timeoutMs: number) => Promise<SyncProxyReport>;
  /**
   * Resolves when the member's mysqld, which must be running now, begins to exit.
   * @throws Error if the proxy cannot tell, or the signal is aborted
   */
  readonly untilExit?: (signal: AbortSignal) => Promise<void>;
}

/** A member that has yet to respond to a query. */
export interface SilentMember {
  readonly address: MemberAddress;
  /** The member's data directory. */
  readonly directory: string;
  /** How many clients were connected when the member last responded. */
  readonly sessions: number;
  /** How long the oldest query without a response has been waiting. */
  readonly silentMs: number;
}

/** The lifecycle state of a member's process, according to the platform. */
export interface MemberNotice {
  /** The platform is about to stop the member, or has just removed it. */
  readonly leaving: boolean;
  /** A rollout has yet to replace the member. */
  readonly outdated: boolean;
}

/** The default when the platform has no information about a member. */
export const NO_NOTICE: MemberNotice = { leaving: false, outdated: false };

/** The source of time and timers. Tests and the simulation substitute their own. */
export interface Clock {
  /** The current time on a monotonic clock, ms. */
  readonly now: () => number;
  /**
   * Resolves after `ms` milliseconds.
   * @param signal ends the wait early; the promise then rejects with the signal's reason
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
  /** Counts a replica whose rows were found to differ from the primary's. */
  readonly difference: () => void;
  /** Counts the errant transactions that were saved in binary logs before a member's re-seed. */
  readonly errantSaved: (member: string, transactions: number) => void;
  /** Records the time from the old primary's last response until the new one accepts writes, ms. */
  readonly writeGap: (ms: number) => void;
}
