import type { Way } from '../environment/network.ts';
import type { Process } from '../environment/timeline.ts';

/* The messages between a client and a simulated mysqld. */

/** The result of a statement: rows or an error. */
export type Outcome =
  | {
      readonly rows: readonly Readonly<Record<string, unknown>>[];
    }
  | { readonly errno: number; readonly message: string };

/** The callback that receives a statement's result. */
export type Done = (outcome: Outcome) => void;

/** A successful result without rows. */
export const OK: Outcome = { rows: [] };

export const ER_LOCK_WAIT_TIMEOUT: Outcome = {
  errno: 1205,
  message: 'Lock wait timeout exceeded; try restarting transaction',
};

/** A statement in transit from a client to the server. */
export interface Sent {
  readonly statement: number;
  readonly sql: string;
  readonly values: readonly unknown[];
  readonly sentAt: number;
}

/** mysqld's side of a connection. */
export interface ServerSession {
  readonly id: number;
  readonly user: string;
  /** The client process. */
  readonly peer: Process;
  readonly toPeer: Way;
  /** Runs in the client when a response arrives. */
  readonly respond: (statement: number, outcome: Outcome) => void;
  /** Runs in the client when the connection is lost. */
  readonly loss: () => void;
  /** Whether the client is still connected. */
  alive: boolean;
  /** Whether the session was killed. Its statement may still be blocked. */
  killed: boolean;
  /**
   * The running statement: its sequence number, a function that interrupts it if that is possible,
   * and whether it continues after the client disconnects.
   */
  running:
    | {
        readonly statement: number;
        readonly sentAt: number;
        interrupt: ((outcome: Outcome) => void) | undefined;
        readonly outlivesClient?: boolean;
      }
    | undefined;
  readonly queue: Sent[];
  spokeAt: number;
  waitTimeoutMs: number;
  lockWaitMs: number;
  /** The name of a user lock that identifies this session, or '' if it has none. */
  mark: string;
}

/** A statement with its parameter values and its result callback. */
export interface Statement {
  readonly sql: string;
  readonly values: readonly unknown[];
  readonly done: Done;
}

/** The operator used a MySQL feature that the model lacks, so the simulation cannot continue. */
export class ModelError extends Error {
  override name = 'ModelError';
}
