import { contains, EMPTY_GTID_SET, union, type GtidSet } from '../../common/gtid/set.ts';
import type { Durability } from '../../common/mysql/durability.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import type { Inspection, UnloggedMark } from './inspection.ts';

/**
 * The one row of `holdfast_operator.epoch`: the last promotion that this member's history knows.
 */
export interface EpochRow {
  readonly epoch: number;
  /** Name of the promoted member. */
  readonly member: string;
  readonly serverUuid: string;
}

/**
 * A member's promise: nobody is promoted under this epoch or a lower one any more. Survives kill
 * -9.
 */
export interface EpochPromise {
  readonly epoch: number;
  /**
   * Whether this very data directory made the promise. A member that was wiped or cloned has no
   * promise of its own until it has all the primary's data, and does not count until then.
   */
  readonly own: boolean;
  /**
   * It was the last member with data when it promised. Until its next promise no other member can
   * have been promoted: the others had nothing, and get all their data from this one.
   */
  readonly isLastCopy: boolean;
}

/** The receiver: the thread that fetches the primary's transactions. */
export interface Receiver {
  readonly state: 'on' | 'connecting' | 'off';
  readonly host: string;
  readonly port: number;
  /** It asks for missing transactions by GTID. */
  readonly autoPosition: boolean;
  readonly error: string;
  /** The source refuses its login. MySQL retries forever with the same password and TLS mode. */
  readonly isRefused?: true;
  /** Since the last heartbeat or transaction, by the member's own clock, ms; undefined: never. */
  readonly heardMs: number | undefined;
  /** Since it began to receive a transaction that is not complete or not synced yet, ms. */
  readonly queueingMs: number | undefined;
}

/** The applier: the thread that executes what the receiver has fetched. */
export interface Applier {
  readonly running: boolean;
  /** '' when there is none. */
  readonly error: string;
  /** Since it began the oldest transaction that it is still applying, ms. */
  readonly applyingMs: number | undefined;
}

/** A member's answer to the status statement. */
export interface MemberStatus {
  readonly serverUuid: string;
  /** Of mysqld, such as `9.7.4`. */
  readonly version: string;
  readonly executed: GtidSet;
  /** All that it has received as a replica, applied or not. */
  readonly received: GtidSet;
  /** Transactions that are no longer in its binlogs: a member that lacks one cannot follow it. */
  readonly purged: GtidSet;
  readonly readOnly: boolean;
  readonly superReadOnly: boolean;
  /** offline_mode: no client can log in. */
  readonly offline: boolean;
  /** Its commits wait for acknowledgments. */
  readonly source: boolean;
  /**
   * It may have written since mysqld started. Until then all its binlogs are also kept elsewhere.
   */
  readonly wroteSinceStart: boolean;
  /** Sessions that wait in a commit: for an acknowledgment, or for the disk. */
  readonly waiting: number;
  /** One of those sessions waits for an acknowledgment. */
  readonly awaitsAcknowledgment: boolean;
  /** It is sending transactions to a replica. */
  readonly sending: boolean;
  /** On a primary: bytes written to the binary log, and InnoDB syncs, since mysqld started. */
  readonly disk: { readonly binlogBytes: number; readonly syncs: number };
  /** No commit has finished since mysqld began to wait for free space. */
  readonly isDiskFull?: boolean;
  /**
   * As a replica it acknowledges commits. Otherwise it is receiving a backlog, and its relay log may
   * not be synced: see `act/backlog.ts`.
   */
  readonly acknowledges: boolean;
  /** The `mysql.durability` with which mysqld was started. */
  readonly durability: Durability;
  /** It acknowledges before it has synced its relay log. A restart ends that. */
  readonly skipsSyncs: boolean;
  /** The member that has on disk all that this one acknowledged without syncs. Survives a restart. */
  readonly guarantor: string | undefined;
  readonly receiver: Receiver;
  readonly applier: Applier;
  readonly row: EpochRow | undefined;
  /** The row is still where version 0.1.0 had it (`mysql/epoch-row.ts`). */
  readonly hasOldTable: boolean;
  readonly promise: EpochPromise | undefined;
  /** Its data was about to be replaced, and may be incomplete: it is a copy of nothing. */
  readonly isGivenUp: boolean;
  /**
   * It was found to have errant transactions, and is not repaired yet. It still counts. As a primary
   * it could send those old transactions to replicas that have newer ones: see `election.ts`.
   */
  readonly isMarkedErrant: boolean;
  /** Whether it may have data that is in no binary log. */
  readonly mark: UnloggedMark;
  /** Why `executed` does not describe its data; undefined when it does. */
  readonly gap: string | undefined;
  /** Settings that make its acknowledgments worthless. Each is a sentence with the remedy. */
  readonly unsafe: readonly string[];
}

/** How a member's mysqld answers. */
export type Contact =
  | { readonly kind: 'answers' }
  /** The connection was lost, and nothing listens on its port. */
  | { readonly kind: 'refused' }
  /** It says that it is shutting down. */
  | { readonly kind: 'stopping' }
  /** No response from MySQL. `code` names a socket or DNS error, if there was one. */
  | { readonly kind: 'silent'; readonly forMs: number; readonly code?: string }
  /** It runs, but turns the operator away: a wrong password, say, or too many connections. */
  | { readonly kind: 'unusable'; readonly problem: string };

/** What a primary's sessions are doing. */
export interface Load {
  /** Sessions that log in or run a statement, and are not sleeping or waiting in a commit. */
  readonly running: number;
  readonly awaitsAcknowledgment: boolean;
  /** How long its oldest unfinished file operation has lasted. */
  readonly diskWaitMs: number;
}

/** One member as the operator sees it now. */
export interface MemberObservation {
  readonly name: string;
  /** Where replicas reach it. */
  readonly address: Endpoint;
  readonly contact: Contact;
  /** Its last status, however old; undefined when it never answered. */
  readonly status: MemberStatus | undefined;
  /** Its last inspection, however old. */
  readonly inspection?: Inspection | undefined;
  /** On the last primary: its last sample. The times are reduced by the member's grace. */
  readonly load?: (Load & { readonly ageMs: number }) | undefined;
  /** For how long its commits have hung, ms; 0 when they do not. See `observe/cluster.ts`. */
  readonly stalledMs: number;
  /** For how long it has had transactions that the primary lacks, ms; 0 when it has none. */
  readonly errantMs: number;
  /** What the operator is doing there; undefined: nothing. */
  readonly work: string | undefined;
}

/** Everything that a decision rests on. */
export interface ClusterObservation {
  /** All N members of the whole cluster, in a stable order. */
  readonly members: readonly MemberObservation[];
  /** Members that somebody else is about to stop, or has just removed. */
  readonly leaving: readonly string[];
  /** Members that a rollout will still replace. */
  readonly outdated: readonly string[];
  /** Since N − A members responded and were all closed, as after a start. Undefined once one opens. */
  readonly coldStartMs?: number | undefined;
  /** How many silent or stalled primaries this operator has replaced in the last minutes. */
  readonly recentTimeouts?: number;
  /** The highest epoch in which a member was promoted, as far as this operator knows. */
  readonly lastEpoch: number;
  /** Whether this cluster has ever had data, as the platform recorded it. */
  readonly initialized: boolean;
  /** Set while a person wants another primary; `to` names it, if it matters. */
  readonly switchover: { readonly to: string | undefined } | undefined;
}

/** A member that answered the last question, with its status. */
export interface ReachableMember extends MemberObservation {
  readonly status: MemberStatus;
}

/** Members that answered the last question. */
export const responding = (members: readonly MemberObservation[]): readonly ReachableMember[] =>
  members.filter(
    (member): member is ReachableMember =>
      member.contact.kind === 'answers' && member.status !== undefined,
  );

type WithStatus = Pick<MemberObservation, 'status'>;

/** All that a member has applied or received; empty when it never answered. */
export const everything = ({ status }: WithStatus): GtidSet =>
  status === undefined ? EMPTY_GTID_SET : union(status.executed, status.received);

/** Whether it has applied all that it received. */
export const hasAppliedAll = ({ executed, received }: MemberStatus): boolean =>
  contains(executed, received);

/**
 * Whether it recorded that it was the last member with data, and has made no new promise since.
 */
export const isLastCopy = ({ status }: Pick<ReachableMember, 'status'>): boolean =>
  status.promise?.isLastCopy === true;
