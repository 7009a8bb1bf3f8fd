import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import type { Activity } from '../activity.ts';
import type { Announcements } from '../catalog/announcements.ts';
import type { DependentTables } from '../catalog/dependent-tables.ts';
import type { StoredPrograms } from '../catalog/programs.ts';
import type { ReplayBarrier } from '../failover/barrier.ts';
import type { DetachedSessions } from '../failover/detached.ts';
import type { Lease } from '../failover/lease.ts';
import type { LogMemory } from '../failover/log-memory.ts';
import type { ReplayOrder } from '../failover/replay-order.ts';
import type { SwitchoverDrain } from '../failover/switchover.ts';
import type { FlowControl } from '../flow/control.ts';
import type { Credentials } from '../login/credentials.ts';
import type { LoginQueue } from '../login/queue.ts';
import type { Continuity } from '../members/continuity.ts';
import type { PrimaryGuard } from '../members/primary-guard.ts';
import type { FreshReplicas } from '../members/replicas.ts';
import type { FailoverCounts } from '../monitoring/failover-counts.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import type { WritableSite } from '../sites/topology.ts';
import type { Tags } from '../tags/tags.ts';
import type { Tickets } from '../tags/tickets.ts';
import type { Warmer } from '../warming/warmer.ts';

/** The dependencies that all sessions of one gateway on one shard share. */
export interface Context {
  /** This gateway's number, which is unique in the installation. */
  readonly index: number;
  /** The members' CA certificates (PEM), or empty without TLS. */
  readonly ca: string;
  /** How long a session waits for a member. */
  readonly holdMs: number;
  /** Whether a session that connects to a member now gets a GTID tag. */
  readonly usesTags: () => boolean;
  /** For the write port, the site that accepts writes. For other sessions, this site. */
  readonly topology: Topology;
  /** The site that accepts writes, for any session. */
  readonly writableSite: WritableSite;
  /** The reason for a client whose wait has timed out. */
  readonly whyNoPrimary: () => string;
  readonly activity: Activity;
  readonly guard: PrimaryGuard;
  readonly replicas: FreshReplicas;
  readonly continuity: Continuity;
  readonly credentials: Credentials;
  readonly loginsOn: (member: Member) => LoginQueue;
  readonly lease: Lease;
  readonly tags: Tags;
  readonly tickets: Tickets;
  readonly detached: DetachedSessions;
  readonly failovers: FailoverCounts;
  readonly logMemory: LogMemory;
  readonly barrier: ReplayBarrier;
  readonly replayOrder: ReplayOrder;
  readonly programs: StoredPrograms;
  readonly dependentTables: DependentTables;
  readonly announcements: Announcements;
  readonly switchover: SwitchoverDrain;
  readonly flow: FlowControl;
  readonly warmer: Warmer;
  readonly metrics: GatewayMetrics;
  readonly log: Log;
}
