import type { Capability } from './client/login.ts';

export type Parameter = number | string | null;

/** One command of a client. `other` is a query on a second connection. */
export type Step =
  | { readonly kind: 'query'; readonly statements: readonly string[] }
  | { readonly kind: 'other'; readonly sql: string }
  | { readonly kind: 'prepare'; readonly name: string; readonly sql: string }
  | { readonly kind: 'execute'; readonly name: string; readonly values: readonly Parameter[] }
  | { readonly kind: 'close'; readonly name: string }
  | { readonly kind: 'ping' | 'reset' | 'use' };

export const query = (...statements: readonly string[]): Step => ({ kind: 'query', statements });

/** After error 1213, a client runs its transaction again: at once, or after a `ROLLBACK`. */
export const RETRIES = ['retry', 'rollback-retry'] as const;
export const MAX_RETRIES = 3;

export interface Script {
  readonly name: string;
  /** The statements that create the tables, followed by those for the other objects. */
  readonly schema: readonly string[];
  /** For each table, in the order of `schema`, a query that resets its rows. */
  readonly rows: readonly string[];
  /**
   * The start of this script's range of row IDs. A script with a lower `idBase` never reaches this
   * range.
   */
  readonly idBase?: number;
  readonly capabilities: readonly Capability[];
  readonly steps: readonly Step[];
  /** Whether the script uses only features that are guaranteed to survive a failover. */
  readonly isPlain: boolean;
  /**
   * How the client retries after error 1213. If omitted, the client goes on to its next step after
   * any error.
   */
  readonly retry?: (typeof RETRIES)[number] | undefined;
}

/** The kinds of test round. `write-port` and `read-port` test that gateway port without a fault. */
export const MODES = ['kill', 'switchover', 'write-port', 'read-port'] as const;
export type Mode = (typeof MODES)[number];
export const hasFault = (mode: Mode): boolean => mode === 'kill' || mode === 'switchover';

/**
 * How far the client's command has progressed when the fault occurs. With `idle`, the command is
 * sent only after the fault. See docs/internals/testing.md.
 */
export const TIMINGS = ['replicated', 'unreplicated', 'unreceived', 'idle'] as const;
export type Timing = (typeof TIMINGS)[number];

/** A script with a fault at step `at`. Without a fault, `at` is the number of steps. */
export interface ScriptedSession {
  readonly script: Script;
  readonly mode: Mode;
  readonly at: number;
  readonly timing: Timing;
}

/**
 * The layout of test row IDs. Each test round and table has its own range, so that an ID in a
 * response reveals its table.
 */
export const IDS = { perRound: 10_000, perTable: 1000, lastSeeded: 10 } as const;
