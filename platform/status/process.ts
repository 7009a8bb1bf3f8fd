/** What a process is: decides when it is stopped, and where the status shows it. */
export type ProcessKind =
  | 'mysql'
  | 'redis'
  | 'sentinel'
  | 'web'
  | 'nginx'
  | 'operator'
  | 'backup'
  | 'follower'
  | 'gateway'
  | 'keepalived'
  | 'relay';

/** `backing-off`: it waits for its next start. */
export type State = 'starting' | 'running' | 'stopped' | 'backing-off';

/** A process in the status. */
export interface ProcessStatus {
  readonly name: string;
  readonly kind: ProcessKind;
  /** Null while it does not run. */
  readonly pid: number | null;
  readonly port: number;
  /** Name and version of the program. */
  readonly version?: string;
  /** `stopping`: it is being removed. */
  readonly state: State | 'stopping';
  readonly restarts: number;
  /** When the current run began, ISO 8601. */
  readonly startedAt: string | null;
  readonly health: 'ok' | 'silent' | 'unknown';
  /** Why it fails and what to do, to follow its name. */
  readonly problem?: string;
}

/** A process with its role. */
export interface ProcessView extends ProcessStatus {
  /** What it does for the stack now, such as `primary`; null: not known. */
  readonly role: string | null;
  /** A replica's replication lag; null for all others, and when it is not known. */
  readonly lagSeconds: number | null;
}

/** A process, or a pod. */
export interface TableRow extends Omit<
  ProcessView,
  'kind' | 'state' | 'pid' | 'port' | 'startedAt' | 'version'
> {
  readonly kind: ProcessKind | 'maintenance';
  /** `running`, or why it does not run. */
  readonly state: string;
  /** Of a process on this machine; null while it does not run. */
  readonly pid?: number | null;
  readonly port?: number;
  /** Of a pod. */
  readonly node?: string;
}
