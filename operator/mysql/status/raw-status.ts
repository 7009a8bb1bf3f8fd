import type { DurableSettings } from '../settings.ts';

export interface RawReceiver {
  readonly state: string;
  readonly host: string;
  readonly port: number;
  readonly user?: string;
  readonly auto: string;
  readonly received: string;
  readonly errorNumber: number;
  readonly error: string;
  readonly heartbeat: number | null;
  readonly queued: number | null;
  readonly queueing: number | null;
  readonly writing: boolean;
}

/** The result of {@link STATUS_STATEMENT}. */
export interface RawStatus {
  readonly serverUuid: string;
  /** The MySQL version, including its build suffix, such as `9.7.4-2`. */
  readonly version: string;
  readonly executed: string;
  readonly purged: string;
  readonly readOnly: number;
  readonly superReadOnly: number;
  readonly offline: number;
  readonly stopTimeout?: number;
  readonly source: number;
  readonly trace: number;
  readonly sourceTrace?: number;
  readonly sessions: {
    readonly waiting: number;
    readonly unacknowledged: number;
    readonly sending: number;
  } | null;
  /** A primary's disk activity counters. */
  readonly disk: { readonly binlogBytes: number; readonly syncs: number } | null;
  readonly receiver: RawReceiver | null;
  readonly applier: {
    readonly running: string;
    readonly error: string;
    readonly applying: number | null;
  } | null;
  readonly promise: {
    readonly host: string;
    readonly user: string;
    readonly mark?: string;
    readonly guarantor?: string;
    readonly starts?: string;
  } | null;
  readonly filters?: number;
  readonly row: {
    readonly epoch: number;
    readonly member: string;
    readonly serverUuid: string;
  } | null;
  readonly durable: DurableSettings;
}
