import type { BackupView } from '../../backup/status.ts';
import type { OperationView } from '../../maintenance/record.ts';
import type { MigrationStatus } from '../../migrate/state.ts';
import type { KeylessTable } from '../../operator/decide/inspection.ts';
import type { EventView, MemberView, OperatorView } from '../../operator/view.ts';
import type { VirtualIpView } from '../../servers/keepalived/status.ts';
import type { TableRow, ProcessView } from './process.ts';
import type { Throttling } from './throttling.ts';

/** Where applications connect. */
export interface GatewayAddress {
  readonly host: string;
  readonly port: number;
  readonly readPort: number;
  /** In the status: the path of the CA certificate, unless `gateway.tls` is set. */
  readonly caFile?: string | undefined;
}

/** A shard in the status of its installation. `status --shard K` has the details. */
export interface ShardView {
  readonly shard: number;
  /** Locally. */
  readonly dataDir?: string;
  /** On Kubernetes. */
  readonly namespace?: string;
  /** False until adding the shard has completed. */
  readonly joined: boolean;
  /** As its operator reports it; null while that does not respond. */
  readonly situation: string | null;
  readonly paused: boolean;
  readonly primary: string | null;
  readonly members: readonly Pick<MemberView, 'name' | 'role' | 'lagSeconds'>[];
  /** Processes that do not run, a failing backup, and on Kubernetes what adding it waits for. */
  readonly problems: readonly string[];
  /** Undefined when it has no large table without a primary key. */
  readonly keylessTables?: readonly KeylessTable[];
}

/** `GET /status` of the supervisor. */
export interface StackStatus {
  /** The service's address, without a path; empty with `databaseOnly`. */
  readonly url: string;
  /** Undefined when the stack runs the API. */
  readonly databaseOnly?: true;
  /** Undefined without a gateway. */
  readonly gateway?: GatewayAddress;
  /** Of all shards. Undefined while flow control limits none. */
  readonly throttling?: readonly Throttling[];
  readonly dataDir: string;
  readonly basePort: number;
  readonly pid: number;
  /** ISO 8601. */
  readonly startedAt: string;
  /** Seconds from the start to the first write that succeeded; null until then. */
  readonly readySeconds: number | null;
  readonly stopping: boolean;
  readonly processes: readonly ProcessView[];
  /** Null while the operator does not answer. */
  readonly operator: OperatorView | null;
  /** Null while the process does not answer; undefined without backups. */
  readonly backup?: BackupView | null;
  /** Undefined without a virtual IP. */
  readonly virtualIp?: VirtualIpView;
  /** All shards, from shard 0, which the other fields describe. Undefined with one shard. */
  readonly shards?: readonly ShardView[];
  /** The maintenance operation that is in progress, or the last one if it has failed. */
  readonly operation?: OperationView;
  /** Undefined without a migration; null while its follower has no report. */
  readonly migration?: MigrationStatus | null;
  /** The last events of all, oldest first. */
  readonly events: readonly EventView[];
}

/** Members that would fail together. */
export interface PlacementWarning {
  readonly code: 'MEMBERS_SHARE_NODE' | 'MEMBERS_SHARE_ZONE';
  readonly members: readonly string[];
  readonly reason: string;
  readonly remedy: string;
}

/** The status of a stack, here or on Kubernetes. */
export interface StatusView
  extends
    Pick<StackStatus, 'startedAt' | 'operator' | 'backup' | 'virtualIp' | 'shards' | 'events'>,
    Partial<
      Pick<
        StackStatus,
        | 'url'
        | 'databaseOnly'
        | 'gateway'
        | 'readySeconds'
        | 'stopping'
        | 'operation'
        | 'migration'
        | 'throttling'
      >
    > {
  /** On Kubernetes. */
  readonly namespace?: string;
  /** On Kubernetes. */
  readonly warnings?: readonly PlacementWarning[];
  readonly processes: readonly TableRow[];
}
