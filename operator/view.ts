import type { Durability } from '../common/mysql/durability.ts';
import type { KeylessTable } from './decide/inspection.ts';
import type { Applying } from './diagnose/applying.ts';
import type { MemberDiagnosis } from './diagnose/diagnosis.ts';
import type { EventDetails } from './journal.ts';

/** A MySQL member in the operator's status. Most fields are missing while the operator starts. */
export interface MemberView {
  readonly name: string;
  readonly role: string;
  /** The age of the oldest transaction of the primary that it has not applied. */
  readonly lagSeconds?: number | null;
  /** Since it last received a transaction or a heartbeat; null: it is the primary, or never did. */
  readonly heardSeconds?: number | null;
  /** Transactions that it has received and not applied. */
  readonly unappliedCount?: number | null;
  /** A transaction that it has been applying for a second or more. */
  readonly applying?: Applying | null;
  /** What blocks writes on the primary, or the applier on a replica. */
  readonly blockers?: MemberDiagnosis['blockers'];
  /** It was found to have errant transactions, and has not been repaired yet. */
  readonly markedErrant?: boolean;
  /** Milliseconds since it last answered the operator. */
  readonly lastContactMs?: number;
  /** The epoch in its data, and the highest that it has promised to follow. */
  readonly epoch?: number;
  readonly promised?: number;
  /** Whether its acknowledgments count. */
  readonly counts?: boolean;
  /** The `mysql.durability` that it runs with. Operators up to 0.3.0 send none. */
  readonly durability?: Durability | null;
  readonly serverUuid?: string | null;
  /** Of its mysqld when it last answered, such as `9.7.4`. */
  readonly version?: string | null;
  /** GTID sets; null: not known. */
  readonly executed?: string | null;
  /** What the primary has and this member has not. */
  readonly missing?: string | null;
  readonly missingCount?: number | null;
  /** What this member has and the primary has not. */
  readonly errant?: string;
  /** Observations, each a few words. */
  readonly evidence?: readonly string[];
  /** What the operator does there now. */
  readonly work?: string | null;
  /** Why the operator leaves it alone for now. */
  readonly problem?: string | null;
}

/** The part of the operator's status that is used here. All of it is passed on. */
export interface OperatorView {
  readonly acting: boolean;
  readonly paused: boolean;
  readonly epoch: number | null;
  readonly primary: string | null;
  readonly situation?: string;
  readonly decision?: DecisionView | null;
  readonly members: readonly MemberView[];
  /** If the primary crashed now; null: it could not be replaced. Operators up to 0.3.0 send none. */
  readonly expectedFailoverSeconds?: number | null;
  /** The largest tables without a primary key. Operators up to 0.3.0 send none. */
  readonly keylessTables?: readonly KeylessTable[];
  readonly events: readonly EventView[];
}

/** The operator's last decision. */
export interface DecisionView {
  readonly kind?: string;
  readonly situation?: string;
  readonly reason?: string;
  /** What a person can do about it. */
  readonly remedy?: string;
  /** ISO 8601. */
  readonly at?: string;
}

/** An event of the supervisor, the operator or the backup process. */
export interface EventView extends EventDetails {
  /** ISO 8601. */
  readonly at: string;
  /** Stable across releases, unlike the text. Processes older than 0.3.0 send none. */
  readonly code?: string;
  readonly text: string;
  /** The MySQL member that it is about. */
  readonly member?: string;
}
