import type { Installation } from './installation.ts';
import type { OperationRecord, Outcome, Request } from './record.ts';

export interface Wait {
  readonly kind: 'wait';
  readonly reason: string;
}

/**
 * One change that a maintenance operation makes. `reason` is shown as a progress line, unless the
 * previous action had the same reason.
 */
export interface Action {
  readonly kind: string;
  readonly reason: string;
}

/** The next step of an operation: act, wait or finish. */
export type Decision<A extends Action> = A | Wait | Outcome;

/** The context that the reconciler passes to an operation on each pass. */
export interface Context<Desired extends Request = Request, Checkpoint = object> {
  /** The platform's interface to the installation, for shard 0. */
  readonly installation: Installation;
  readonly id: string;
  readonly desired: Desired;
  /** The operation's saved progress, as of the start of this reconciler pass. Initially empty. */
  readonly checkpoint: Partial<Checkpoint>;
  /** Durably merges fields into the checkpoint. */
  readonly save: (fields: Partial<Checkpoint>) => Promise<void>;
  /** Adds a line of progress. */
  readonly report: (text: string) => void;
  /** Aborts when the reconciler stops. */
  readonly signal: AbortSignal;
}

/**
 * One kind of maintenance operation. When `observe` or `act` throws, the reconciler tries again,
 * unless the error is a bug or a non-transient Problem: see `resultOf` in reconciler.ts.
 */
export interface Operation<
  Desired extends Request = Request,
  Observed = unknown,
  A extends Action = Action,
  Checkpoint = object,
> {
  observe(context: Context<Desired, Checkpoint>): Promise<Observed>;
  /** Decides the next step. Must be a pure function. */
  next(desired: Desired, observed: Observed): Decision<A>;
  /**
   * Carries out an action that `next` has chosen. Must be safe to repeat after an interruption at
   * any point.
   */
  act(action: A, context: Context<Desired, Checkpoint>): Promise<void>;
  /**
   * Finds work that no command has requested, such as a changed setting. Called while no operation
   * is in progress, and again when a stored value or a workload that it has read changes.
   * @param last the previous operation, to avoid repeating a request that has just failed
   * @param keepPolling must be called if the result also depends on the time, a process or MySQL
   */
  discover?(
    installation: Installation,
    last: OperationRecord | undefined,
    keepPolling: () => void,
  ): Promise<Desired | undefined>;
  /**
   * The operation fails after this long without progress. Progress means that `next` returns an
   * action, or returns a reason to wait that it has not given since the last action.
   */
  readonly timeoutMs: number;
  /** How long `next` must keep returning the same action before the action runs. Default: 0. */
  readonly settleMs?: number;
}

export const wait = (reason: string): Wait => ({ kind: 'wait', reason });
