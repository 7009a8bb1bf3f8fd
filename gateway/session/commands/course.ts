import type { Packets } from '../../protocol/packets.ts';
import type { Reading, Response } from '../../protocol/response.ts';
import type { Command } from './command.ts';
import type { Assignment, Step } from './step.ts';

/** The statements that the gateway runs in a session around the client's command. */
export interface Steps {
  /** Statements that log the session's settings for the replicas, and set its `timestamp`. */
  readonly clock: readonly Assignment[];
  /**
   * Statements that restore the results of the client's previous statement, such as `ROW_COUNT()`.
   * They run last, because any other statement would overwrite those results.
   */
  readonly setup: readonly Step[];
  /** Whether the gateway runs an autocommit write in a transaction of its own. */
  readonly wraps: boolean;
  /** The session tracking reports to keep, if those that the client has asked for are too few. */
  readonly detail?: Reading['detail'];
  /** Undoes `setup` after the response. Resolves to a function that records the outcome. */
  readonly cleanUp?: (response: Response) => Promise<() => void>;
}

export const NO_STEPS: Steps = { clock: [], setup: [], wraps: false };

/** How to serve a command: run it, run another one instead, or respond without the member. */
export type Course = Steps | { readonly instead: Command } | { readonly respond: Packets };
