import type { MemberProgress } from '../../common/health/member-progress.ts';

/** The kind of a process. It determines the stop order and the position in the status table. */
export type ProcessKind =
  | 'mysql'
  | 'sync'
  | 'exporter'
  | 'redis'
  | 'sentinel'
  | 'web'
  | 'nginx'
  | 'operator'
  | 'backup'
  | 'follower'
  | 'gateway'
  | 'reader'
  | 'keepalived'
  | 'relay';

/** `backing-off` means that the process has exited and is waiting to be restarted. */
export type State = 'starting' | 'running' | 'stopped' | 'backing-off';

/** A process in the status. */
export interface ProcessStatus {
  readonly name: string;
  readonly kind: ProcessKind;
  /** Null while the process is not running. */
  readonly pid: number | null;
  readonly port: number;
  /** Name and version of the program. */
  readonly version?: string;
  /** `stopping` means that the process is being removed from the stack, or shuts down slowly. */
  readonly state: State | 'stopping';
  readonly restarts: number;
  /** When the current run began, ISO 8601. */
  readonly startedAt: string | null;
  readonly health: 'ok' | 'silent' | 'unknown';
  /**
   * Why the process fails and how to fix it. It is printed after the process's name, as in "mysql-1
   * has damaged data: …".
   */
  readonly problem?: string;
  /** Set while a member's mysqld is starting or shutting down. */
  readonly progress?: MemberProgress;
  /** False while the process is withdrawn from service. Otherwise omitted. */
  readonly inService?: false;
  /** True for a member that `holdfast pause MEMBER` keeps stopped. Otherwise omitted. */
  readonly isPaused?: true;
}

/** A process with its role. */
export interface ProcessView extends ProcessStatus {
  /** The process's current role, such as `primary`, or null if unknown. */
  readonly role: string | null;
  /** A replica's replication lag; null for all others, and when it is not known. */
  readonly lagSeconds: number | null;
  /** Set for a reader whose lag far exceeds its delay. */
  readonly isBehind?: true;
}

/** A row of the status table: a local process or a pod. */
export interface TableRow extends Omit<
  ProcessView,
  'kind' | 'state' | 'pid' | 'port' | 'startedAt' | 'version'
> {
  readonly kind: ProcessKind | 'maintenance';
  /** `running`, or why it does not run. */
  readonly state: string;
  /** Set only for a local process, and null while it is not running. */
  readonly pid?: number | null;
  readonly port?: number;
  /** The Kubernetes node. Set only for a pod. */
  readonly node?: string;
}
