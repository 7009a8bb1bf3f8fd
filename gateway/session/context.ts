import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import type { Activity } from '../activity.ts';
import type { Announcements } from '../announcements.ts';
import type { ReplayBarrier } from '../barrier.ts';
import type { DependentTables } from '../dependent-tables.ts';
import type { DetachedSessions } from '../detached.ts';
import type { FailoverCounts } from '../failover-counts.ts';
import type { FlowControl } from '../flow/control.ts';
import type { Lease } from '../lease.ts';
import type { LogMemory } from '../log-memory.ts';
import type { Credentials } from '../login/credentials.ts';
import type { LoginQueue } from '../login/queue.ts';
import type { GatewayMetrics } from '../metrics.ts';
import type { PrimaryGuard } from '../primary-guard.ts';
import type { StoredPrograms } from '../programs.ts';
import type { ReplayOrder } from '../replay-order.ts';
import type { FreshReplicas } from '../replicas.ts';
import type { SwitchoverDrain } from '../switchover.ts';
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
  readonly topology: Topology;
  readonly activity: Activity;
  readonly guard: PrimaryGuard;
  readonly replicas: FreshReplicas;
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
