import type { Target } from '../backup/repository/catalog.ts';

/** They affect generated values, but replicas ignore a session's value, so a restore cannot choose it. */
export const UNREPLICATED_VARIABLES = [
  'block_encryption_mode',
  'default_week_format',
  'div_precision_increment',
];

/** What to take from a backup. On Kubernetes, it travels to the backup pod as JSON. */
export interface ExportRequest {
  readonly target: Target;
  /** Default: the ID of the running cluster. */
  readonly cluster: string | undefined;
  readonly database: string;
  /** Undefined for the whole database. */
  readonly table: string | undefined;
  /** The table's new name. */
  readonly newTable: string | undefined;
  /** Whether it gets another name, and so must not affect the original. */
  readonly isCopy: boolean;
  /** The tables and stored objects that the destination has, each as its type, a space and its name. */
  readonly existing: readonly string[];
  /** The destination's values of {@link UNREPLICATED_VARIABLES}. */
  readonly globals: Readonly<Record<string, string | number>>;
}

/** A platform's source of gzip-compressed dumps. It reports its own progress. */
export type Exporter = (request: ExportRequest, signal: AbortSignal) => AsyncIterable<Buffer>;
