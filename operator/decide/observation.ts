import { contains, EMPTY_GTID_SET, union, type GtidSet } from '../../common/gtid/set.ts';
import type { Durability } from '../../common/mysql/durability.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import type { SyncProxyReport } from '../../common/mysql/sync-proxy.ts';
import type { UnloggedMark } from '../../common/mysql/unlogged-mark.ts';
import type { SiteObservation } from '../site/observation.ts';
import type { WriterCheck } from './failover/writers.ts';
import type { Inspection } from './inspection.ts';

/** The only row of `holdfast_operator.epoch`: the last promotion that this member has applied. */
export interface EpochRow {
  readonly epoch: number;
  /** The site that may accept writes, unless that is `FIRST_SITE`. */
  readonly site?: string;
  /** Name of the promoted member. Empty if the row hands the writes over to `site`. */
  readonly member: string;
  readonly serverUuid: string;
}

/**
 * A member's durable promise to take no part in another failover with this epoch or a lower one.
 * Survives kill -9.
 */
export interface EpochPromise {
  readonly epoch: number;
  /**
   * Whether the member recorded this promise itself, in its current data directory. After a member
   * is wiped or cloned, this is false until the member has caught up with the primary. Until then,
   * the member does not count toward the quorum.
   */
  readonly own: boolean;
  /**
   * Whether all other members were empty when this member recorded `epoch`. Those members can get
   * data only from this member. So as long as this member has recorded no later epoch, the operator
   * knows that no other member has been promoted.
   */
  readonly isLastCopy: boolean;
}

/** The receiver: the thread that fetches the primary's transactions. */
export interface Receiver {
  readonly state: 'on' | 'connecting' | 'off';
  /** The source's host and port, even if the receiver connects through its sync proxy. */
  readonly host: string;
  readonly port: number;
  /** The replication channel points at the member's own sync proxy. */
  readonly isProxied: boolean;
  /** The source is the other site's gateway. */
  readonly isToPeer?: true;
  /** SOURCE_AUTO_POSITION: the receiver requests missing transactions by GTID. */
  readonly autoPosition: boolean;
  readonly error: string;
  /**
   * The replication source rejects the receiver's login. MySQL does not recover by itself, because
   * it retries forever with the same password and TLS mode.
   */
  readonly isRefused?: true;
  /**
   * Milliseconds since the replica last received a heartbeat or transaction from its source, by the
   * replica's own clock. Undefined if the replica has received neither.
   */
  readonly heardMs: number | undefined;
  /** Time spent so far on a transaction that is not yet fully received and synced, ms. */
  readonly queueingMs: number | undefined;
}

/** The applier: the thread that executes what the receiver has fetched. */
export interface Applier {
  readonly running: boolean;
  /** Why the applier cannot continue; '' if it can. */
  readonly error: string;
  /** The applier runs, but waits for a lock that only it can release. `error` says so. */
  readonly isDeadlocked?: true;
  /** The applier is left stopped, because its next transaction crashes mysqld. `error` says so. */
  readonly isCrashing?: true;
  /** How often a stopped applier was started after a restart of mysqld, without any progress. */
  readonly starts?: number;
  /** Time spent so far on the oldest transaction that is still being applied, ms. */
  readonly applyingMs: number | undefined;
}

/** The parsed result of a member's status query. */
export interface MemberStatus {
  readonly serverUuid: string;
  /** The version of mysqld, such as `9.7.4`. */
  readonly version: string;
  readonly executed: GtidSet;
  /** All transactions that the member has received as a replica, even if not yet synced or applied. */
  readonly received: GtidSet;
  /**
   * The transactions that were purged from this member's binary logs. A replica that lacks any of
   * them cannot replicate from this member.
   */
  readonly purged: GtidSet;
  readonly readOnly: boolean;
  readonly superReadOnly: boolean;
  /** offline_mode: no client can log in. */
  readonly offline: boolean;
  /** Its supervisor has closed it, and is about to stop it. */
  readonly isStopping?: true;
  /** The member is a semisynchronous source: its commits wait for acknowledgments. */
  readonly source: boolean;
  /**
   * Whether the member might have written anything since mysqld started. If false, the copy of the
   * member's binary logs that is kept outside the data directory is still complete.
   */
  readonly wroteSinceStart: boolean;
  /** The number of sessions whose commit is waiting for an acknowledgment or for the disk. */
  readonly waiting: number;
  /** At least one commit is waiting for an acknowledgment. */
  readonly awaitsAcknowledgment: boolean;
  /** The member is sending transactions to a replica. */
  readonly sending: boolean;
  /**
   * On a primary: the number of bytes written to the binary log and the number of InnoDB syncs,
   * both since mysqld started.
   */
  readonly disk: { readonly binlogBytes: number; readonly syncs: number };
  /** No commit has finished since mysqld began to wait for free space. */
  readonly isDiskFull?: boolean;
  /** `rpl_semi_sync_replica_enabled`. An administrator may have turned it off. */
  readonly acknowledges: boolean;
  /** `sync_relay_log`: mysqld syncs the relay log after this many events, or never if it is 0. */
  readonly syncPeriod: number;
  /** The `mysql.durability` with which mysqld was started. */
  readonly durability: Durability;
  /** The member acknowledges commits before syncing its relay log. A restart resets this. */
  readonly skipsSyncs: boolean;
  /**
   * With `mysql.durability: received`, the name of the primary whose commits this member
   * acknowledged without syncing them to disk. If this member loses those commits, that primary
   * still has them. The name survives a restart.
   */
  readonly guarantor: string | undefined;
  readonly receiver: Receiver;
  readonly applier: Applier;
  readonly row: EpochRow | undefined;
  /** The epoch row has yet to be moved: see `common/upgrades/epoch-table.ts`. */
  readonly hasOldTable: boolean;
  readonly promise: EpochPromise | undefined;
  /** The member is marked for a re-seed. Its data may be incomplete, and is not a valid copy. */
  readonly isGivenUp: boolean;
  /**
   * The member has errant transactions and is not repaired yet, but still counts toward the quorum.
   * Promoting the member is restricted, because its errant transactions could overwrite newer rows
   * on the replicas: see `election.ts`.
   */
  readonly isMarkedErrant: boolean;
  /** Records whether the member may have data that is in no binary log. */
  readonly mark: UnloggedMark;
  /** Why the `executed` GTID set does not match the member's data; undefined if the two match. */
  readonly gap: string | undefined;
  /** One message, with a remedy, for each setting that makes acknowledgments unreliable. */
  readonly unsafe: readonly string[];
}

/** Whether and how a member's mysqld responds to the operator. */
export type Contact =
  | { readonly kind: 'answers' }
  /** The connection was lost, and nothing listens on the member's port, or mysqld is exiting. */
  | { readonly kind: 'refused'; readonly isExiting?: true }
  /** mysqld reports that it is shutting down. */
  | { readonly kind: 'stopping' }
  /** No response from MySQL. `code` names a socket or DNS error, if there was one. */
  | { readonly kind: 'silent'; readonly forMs: number; readonly code?: string }
  /** mysqld runs but rejects the operator, as with a wrong password or too many connections. */
  | { readonly kind: 'unusable'; readonly problem: string };

/** What a primary's sessions are doing. */
export interface Load {
  /**
   * The number of sessions that are logging in or running a statement. Excludes sessions that are
   * sleeping or waiting in a commit.
   */
  readonly running: number;
  readonly awaitsAcknowledgment: boolean;
  /** How long the primary's oldest unfinished file operation has lasted. */
  readonly diskWaitMs: number;
}

/** A member's unfinished file operations, and who waits for them. */
export interface DiskWait {
  /** How long the oldest has lasted, less the member's grace and the time for a large commit. */
  readonly pendingMs: number;
  /** Whether an operation in the last seconds took far longer than on a healthy disk. */
  readonly isSlow: boolean;
  /** The number of sessions that have been waiting for seconds, possibly for that operation. */
  readonly blocked: number;
  /** Whether a DDL statement waits for a file. Its session is not counted in `blocked`. */
  readonly hasWaitingDdl: boolean;
  /** Whether a session waits for a table's metadata lock, which that DDL statement may hold. */
  readonly awaitsMetadataLock: boolean;
  /** The time since the member last finished a commit. */
  readonly sinceCommitMs: number;
}

/** The latest check of whether a member can create a file. Times are on the operator's clock, ms. */
export interface FileCheck {
  /** When the check began. */
  readonly at: number;
  /** Set if it failed: the operating system's message, and when the unbroken failures began. */
  readonly failure?: { readonly error: string; readonly since: number };
}

/** The state of a member's sync proxy. */
export interface SyncProxy {
  /** Whether the last poll succeeded. */
  readonly responds: boolean;
  /** The last report, however old. */
  readonly report: SyncProxyReport | undefined;
  /** Why the proxy should not be used, worded to follow "its sync proxy". */
  readonly problem: string | undefined;
  /** The proxy failed in the last minutes although it responded, so it may fail again. */
  readonly isSuspect?: boolean;
}

/** One member as the operator sees it now. */
export interface MemberObservation {
  readonly name: string;
  /** The address that replicas connect to. */
  readonly address: Endpoint;
  readonly contact: Contact;
  /** The member's last status, however old; undefined if it has never responded. */
  readonly status: MemberStatus | undefined;
  /** Undefined if the member has no sync proxy. */
  readonly syncProxy?: SyncProxy | undefined;
  /** The result of the member's last inspection (the slower, less frequent checks), however old. */
  readonly inspection?: Inspection | undefined;
  /**
   * The latest sample of session activity. Only the current or last known primary is sampled. A
   * member that has recently responded slowly gets extra time (`graceMs`) before it times out. That
   * time is already subtracted from `ageMs` and `diskWaitMs`.
   */
  readonly load?: (Load & { readonly ageMs: number }) | undefined;
  /**
   * How long the member's commits have made no progress, ms; 0 when none is stalled. See
   * `observe/cluster.ts`.
   */
  readonly stalledMs: number;
  /** How long commits have waited while none finished, ms, even if they are large or in transit. */
  readonly commitWaitMs?: number;
  /** Set only while the member's disk is being probed: see `observe/disk-probe.ts`. */
  readonly diskWait?: DiskWait | undefined;
  /** However old; undefined before the first check. */
  readonly fileCheck?: FileCheck | undefined;
  /** How long the member has had transactions that the primary lacks, ms; 0 when it has none. */
  readonly errantMs: number;
  /** Describes the repair that is running on this member, if any. */
  readonly work: string | undefined;
}

/** The complete input of a decision. */
export interface ClusterObservation {
  /** All members of the cluster, reachable or not, in a stable order. */
  readonly members: readonly MemberObservation[];
  /** Members that the platform is about to stop, or has just removed. */
  readonly leaving: readonly string[];
  /** Members that a rollout has yet to replace. */
  readonly outdated: readonly string[];
  /** Replicas whose buffer pools are noticeably colder than another replica's. */
  readonly cold?: readonly string[];
  /** Replicas on which a table that DDL has rebuilt has not been compared with the primary's yet. */
  readonly unverified?: readonly string[];
  /**
   * How long a quorum has been reachable with every reachable member offline and read-only, as
   * after a restart of the whole cluster. Undefined once a member accepts clients.
   */
  readonly coldStartMs?: number | undefined;
  /**
   * How many primaries this operator has replaced in the last few minutes because they stopped
   * responding or committing.
   */
  readonly recentTimeouts?: number;
  /** The highest epoch in which a member was promoted, as far as this operator knows. */
  readonly lastEpoch: number;
  /** Whether this cluster has ever had data, as the platform recorded it. */
  readonly initialized: boolean;
  /** Set while a requested switchover is pending. `to` is its target, if one was specified. */
  readonly switchover:
    | {
        readonly to: string | undefined;
        /** The switchover may interrupt long writers. */
        readonly force?: boolean;
        /** The members that had a comparison pending when the switchover was requested. */
        readonly awaited?: readonly string[];
        /** The other site's ID, if the writes are to move there. */
        readonly site?: string | undefined;
      }
    | undefined;
  /** Set while a planned change of the primary is pending. */
  readonly writers?: WriterCheck;
  /** Set if the installation is, or has been, one of two sites. */
  readonly site?: SiteObservation | undefined;
}

/** A member that responded to the last poll, with its status. */
export interface ReachableMember extends MemberObservation {
  readonly status: MemberStatus;
}

/** Returns the members that responded to the last poll. */
export const responding = (members: readonly MemberObservation[]): readonly ReachableMember[] =>
  members.filter(
    (member): member is ReachableMember =>
      member.contact.kind === 'answers' && member.status !== undefined,
  );

type WithStatus = Pick<MemberObservation, 'status'>;

/** All transactions that a member has applied or received; empty if it has never responded. */
export const everything = ({ status }: WithStatus): GtidSet =>
  status === undefined ? EMPTY_GTID_SET : union(status.executed, status.received);

/** Whether the member has applied every transaction that it received. */
export const hasAppliedAll = ({ executed, received }: MemberStatus): boolean =>
  contains(executed, received);

/** Whether the member has durably recorded that it was the only member left with data. */
export const isLastCopy = ({ status }: Pick<ReachableMember, 'status'>): boolean =>
  status.promise?.isLastCopy === true;
