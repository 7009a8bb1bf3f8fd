import type { ExpiryView } from '../../common/expiry/expiry.ts';
import type { HistoryEntry } from '../../common/history/entry.ts';
import type { VirtualIpView } from '../../common/servers/keepalived/status.ts';
import type { BackupView, BackupWarning } from '../../data/backup/status.ts';
import type { MigrationStatus } from '../../data/migrate/state.ts';
import type { KeylessTable } from '../../operator/decide/inspection.ts';
import type { EventView, MemberView, OperatorView } from '../../operator/view.ts';
import type { OperationView } from '../maintenance/record.ts';
import type { TableRow, ProcessView } from './process.ts';
import type { Throttling } from './throttling.ts';

/** The gateway's address for applications. */
export interface GatewayAddress {
  readonly host: string;
  readonly port: number;
  readonly readPort: number;
  /**
   * The path of the CA certificate that holdfast generated for the gateway. Set only in status
   * responses. Undefined if `gateway.tls` supplies the certificate.
   */
  readonly caFile?: string | undefined;
}

/** A shard in the status of its installation. `status --shard K` has the details. */
export interface ShardView {
  readonly shard: number;
  /** The shard's data directory. Set only for a local stack. */
  readonly dataDir?: string;
  /** The shard's namespace. Set only on Kubernetes. */
  readonly namespace?: string;
  /** False until adding the shard has completed. */
  readonly joined: boolean;
  /**
   * The cluster state that the shard's operator reports, such as `healthy` or `degraded`. Null
   * while the operator does not respond.
   */
  readonly situation: string | null;
  readonly paused: boolean;
  readonly primary: string | null;
  readonly members: readonly Pick<MemberView, 'name' | 'role' | 'lagSeconds'>[];
  /**
   * The shard's problems: processes that are not running, and a failing backup. On Kubernetes, also
   * any unfinished steps of adding the shard.
   */
  readonly problems: readonly string[];
  /** Set if a planned restart in the shard explains all of its problems. */
  readonly updating?: string;
  /** The shard's large tables without a primary key. Undefined if there are none. */
  readonly keylessTables?: readonly KeylessTable[];
  /** The variables in which the shard's members differ. Undefined if there are none. */
  readonly differingVariables?: NonNullable<OperatorView['differingVariables']>;
  /** Set while a restore holds the shard's scheduled events. */
  readonly eventsHeld?: true;
  /** The shard's certificates and passwords that expire soon, or have. Undefined if there are none. */
  readonly expiries?: readonly ExpiryView[];
  /** The shard's members that are low on disk space. Undefined if there are none. */
  readonly volumeWarnings?: readonly { readonly reason: string; readonly remedy: string }[];
  /** Omitted unless a volume of the shard's backups is nearly full, or their retention shrinks. */
  readonly backupWarnings?: readonly BackupWarning[];
}

/** The supervisor's response to `GET /status`. */
export interface StackStatus {
  /** The API's base URL, without a path; empty with `databaseOnly`. */
  readonly url: string;
  /** True if the stack runs without the API, nginx and Redis. Otherwise omitted. */
  readonly databaseOnly?: true;
  /** The gateway's address. Undefined if the stack has no gateway. */
  readonly gateway?: GatewayAddress;
  /** The shards that flow control is throttling. Undefined if there are none. */
  readonly throttling?: readonly Throttling[];
  readonly dataDir: string;
  readonly basePort: number;
  readonly pid: number;
  /** When the supervisor started, in ISO 8601 format. */
  readonly startedAt: string;
  /** Seconds from the start to the first write that succeeded; null until then. */
  readonly readySeconds: number | null;
  readonly stopping: boolean;
  /** The process or pod that is being replaced to apply new settings. */
  readonly updating?: string;
  readonly processes: readonly ProcessView[];
  /** Null while the operator does not respond. */
  readonly operator: OperatorView | null;
  /** Null while the backup process does not respond, and undefined if backups are off. */
  readonly backup?: BackupView | null;
  /** Set while the backups go to the built-in repository, on the same site as the database. */
  readonly builtInBackups?: true;
  /** The state of the virtual IP. Undefined if none is configured. */
  readonly virtualIp?: VirtualIpView;
  /**
   * A summary of every shard, including shard 0. The other fields of this status describe only
   * shard 0. Undefined if there is only one shard.
   */
  readonly shards?: readonly ShardView[];
  /** The maintenance operation that is in progress, or the last one if it has failed. */
  readonly operation?: OperationView;
  /**
   * The progress of a migration from an external MySQL server. Undefined if there is none, and null
   * while the process that copies the data has not reported.
   */
  readonly migration?: MigrationStatus | null;
  /** The last failover in the history. Undefined if there is none. */
  readonly lastFailover?: HistoryEntry;
  /** The most recent events of all processes, oldest first. */
  readonly events: readonly EventView[];
}

/** A warning about members that share a node or a zone, and so would fail together. */
export interface PlacementWarning {
  readonly code: 'MEMBERS_SHARE_NODE' | 'MEMBERS_SHARE_ZONE';
  readonly members: readonly string[];
  readonly reason: string;
  readonly remedy: string;
}

/** The status of a local stack or of a Kubernetes installation. */
export interface StatusView
  extends
    Pick<StackStatus, 'startedAt' | 'operator' | 'backup' | 'virtualIp' | 'shards' | 'events'>,
    Partial<
      Pick<
        StackStatus,
        | 'url'
        | 'databaseOnly'
        | 'gateway'
        | 'builtInBackups'
        | 'readySeconds'
        | 'stopping'
        | 'updating'
        | 'operation'
        | 'migration'
        | 'throttling'
        | 'lastFailover'
      >
    > {
  /** The installation's namespace. Set only on Kubernetes. */
  readonly namespace?: string;
  /** Warnings about members that share a node or a zone. Set only on Kubernetes. */
  readonly warnings?: readonly PlacementWarning[];
  readonly processes: readonly TableRow[];
}

/** `critical` means that writes or requests fail or wait, or that recovery needs an administrator. */
export type Level = 'healthy' | 'degraded' | 'critical' | 'unknown';

/** A reason why an installation is not healthy. */
export interface HealthProblem {
  /** The process, pod or layer, or else `virtual IP` or `shard N`. */
  readonly subject: string;
  /** The problem as a sentence, without the final period. */
  readonly text: string;
  /** Set for a layer that has too few processes: whether requests depend on it. */
  readonly isCritical?: boolean;
}

/** The member to which `holdfast mysql` connects: the primary, or on a standby site any with data. */
export const memberForClient = (operator: OperatorView | null): string | undefined =>
  operator?.site?.role === 'standby'
    ? operator.members.find(({ role, counts }) => counts === true && role !== 'unreachable')?.name
    : (operator?.primary ?? undefined);
