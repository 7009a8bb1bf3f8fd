import type { Installation } from './installation.ts';
import type { OperationRecord, Outcome, Request } from './record.ts';

export interface Wait {
  readonly kind: 'wait';
  readonly reason: string;
}

/** A change. Its reason is shown as progress, unless the action before it had the same one. */
export interface Action {
  readonly kind: string;
  readonly reason: string;
}

/** What an operation does next. */
export type Decision<A extends Action> = A | Wait | Outcome;

/** What one pass of the reconciler gives to an operation. */
export interface Context<Desired extends Request = Request, Checkpoint = object> {
  /** Shard 0. */
  readonly installation: Installation;
  readonly id: string;
  readonly desired: Desired;
  /** As at the beginning of this pass. Empty at first. */
  readonly checkpoint: Partial<Checkpoint>;
  /** Durably merges fields into the checkpoint. */
  readonly save: (fields: Partial<Checkpoint>) => Promise<void>;
  /** Adds a line of progress. */
  readonly report: (text: string) => void;
  /** Aborts when the reconciler stops. */
  readonly signal: AbortSignal;
}

/**
 * A kind of maintenance. When `observe` or `act` throws, the pass is repeated, unless the error is a
 * defect, or a Problem that waiting cannot solve: see `resultOf` in reconciler.ts.
 */
export interface Operation<
  Desired extends Request = Request,
  Observed = unknown,
  A extends Action = Action,
  Checkpoint = object,
> {
  observe(context: Context<Desired, Checkpoint>): Promise<Observed>;
  /** Pure. */
  next(desired: Desired, observed: Observed): Decision<A>;
  /** Must be safe to repeat after an interruption at any point. */
  act(action: A, context: Context<Desired, Checkpoint>): Promise<void>;
  /**
   * Finds work that no command has recorded, such as a changed setting. Polled while no operation
   * is in progress.
   * @param last so that a request that has just failed is not made again
   */
  discover?(
    installation: Installation,
    last: OperationRecord | undefined,
  ): Promise<Desired | undefined>;
  /** The operation fails, which frees the lock, after so long without an action or a new wait. */
  readonly timeoutMs: number;
  /** `next` must return the same action for so long before it is taken. Default: 0. */
  readonly settleMs?: number;
}

export const wait = (reason: string): Wait => ({ kind: 'wait', reason });
