import type { ExpiryView } from '../common/expiry/expiry.ts';
import type { ServiceState } from '../common/health/layer-health.ts';
import type { Durability } from '../common/mysql/durability.ts';
import type { ComparisonView } from './compare/view.ts';
import type { KeylessTable } from './decide/inspection.ts';
import type { Applying } from './diagnose/applying.ts';
import type { MemberDiagnosis } from './diagnose/diagnosis.ts';
import type { DifferingVariable } from './diagnose/variables.ts';
import type { EventDetails } from './journal.ts';
import type { Warmth } from './warmth/monitor.ts';

/** A MySQL member in the operator's status. Most fields are missing while the operator starts. */
export interface MemberView extends Partial<Warmth> {
  readonly name: string;
  readonly role: string;
  /**
   * Replication lag: the age of the primary's oldest transaction that the member has not applied.
   */
  readonly lagSeconds?: number | null;
  /**
   * Time since the member last received a transaction or heartbeat. Null for the primary, and for a
   * replica that has received neither.
   */
  readonly heardSeconds?: number | null;
  /** The number of transactions that the member has received but not applied. */
  readonly unappliedCount?: number | null;
  /** A transaction that the member has been applying for a second or more. */
  readonly applying?: Applying | null;
  /** The conditions that block a primary's writes or a replica's applier. */
  readonly blockers?: MemberDiagnosis['blockers'];
  /** Null unless the member replicates. */
  readonly relayLogSync?: MemberDiagnosis['relayLogSync'];
  /** The member's disk space. */
  readonly volume?: MemberDiagnosis['volume'];
  /** The member has errant transactions, and has not been repaired yet. */
  readonly markedErrant?: boolean;
  /** Milliseconds since the member last responded to the operator. */
  readonly lastContactMs?: number;
  /**
   * Each promotion has an increasing number, its epoch. `epoch` is the last promotion that the
   * member has applied. `promised` is the highest epoch of any failover that the member has taken
   * part in, even an unfinished failover.
   */
  readonly epoch?: number;
  readonly promised?: number;
  /** Whether the member counts toward the quorum. */
  readonly counts?: boolean;
  /** The member's `mysql.durability` setting. */
  readonly durability?: Durability | null;
  readonly serverUuid?: string | null;
  /** The MySQL version as of the member's last response, such as `9.7.4`. */
  readonly version?: string | null;
  /** The member's executed GTID set; null if it is unknown. */
  readonly executed?: string | null;
  /** The GTIDs that the primary has and this member lacks. */
  readonly missing?: string | null;
  readonly missingCount?: number | null;
  /** The GTIDs that this member has and the primary lacks. */
  readonly errant?: string;
  /** Short descriptions of the member's observed state, such as `connection refused`. */
  readonly evidence?: readonly string[];
  /** Describes the repair that is running on the member. */
  readonly work?: string | null;
  /** Why the member's repair is postponed. */
  readonly problem?: string | null;
}

/** The fields of the operator's status that its clients use. Other fields are passed through. */
export interface OperatorView {
  readonly acting: boolean;
  readonly paused: boolean;
  readonly epoch: number | null;
  readonly primary: string | null;
  readonly situation?: string;
  readonly decision?: DecisionView | null;
  readonly members: readonly MemberView[];
  /**
   * An estimate of how long writes would pause if the primary crashed now; null if no failover is
   * possible.
   */
  readonly expectedFailoverSeconds?: number | null;
  /** The largest tables without a primary key. */
  readonly keylessTables?: readonly KeylessTable[];
  /** The global variables that a SET has changed on only some members. */
  readonly differingVariables?: readonly DifferingVariable[];
  /** The certificates and passwords that expire. */
  readonly expiries?: readonly ExpiryView[];
  /** The comparison of the members' rows. */
  readonly comparison?: ComparisonView;
  /** Set if there is another site. */
  readonly site?: SiteView;
  /** Set while a restore holds the scheduled events. */
  readonly eventsHeld?: true;
  /** On Kubernetes, the pods that fail their self-test. */
  readonly impairedPods?: readonly PodHealth[];
  readonly events: readonly EventView[];
}

/** This site's role, and what it knows of the other site. */
export interface SiteView {
  readonly role: 'active' | 'standby';
  /** The other site's gateway, as `HOST:PORT`. */
  readonly peer: string;
  /** The standby's replication lag; null if it is unknown. */
  readonly lagSeconds: number | null;
  /** Why the other site is unreachable. */
  readonly problem: string | null;
}

/** The self-test state of an edge, web or gateway pod. */
export interface PodHealth extends ServiceState {
  readonly name: string;
}

/** The operator's last decision. */
export interface DecisionView {
  readonly kind?: string;
  readonly situation?: string;
  readonly reason?: string;
  /** How an administrator can resolve the situation. */
  readonly remedy?: string;
  /** The time of the decision, in ISO 8601 format. */
  readonly at?: string;
}

/** An event of the supervisor, the operator or the backup process. */
export interface EventView extends EventDetails {
  /** The time of the event, in ISO 8601 format. */
  readonly at: string;
  /** Identifies the kind of event. It is stable across releases, unlike the text. */
  readonly code?: string;
  readonly text: string;
  /** The MySQL member that the event is about. */
  readonly member?: string;
}
