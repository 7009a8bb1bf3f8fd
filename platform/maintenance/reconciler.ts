/*
 * The maintenance reconciler runs one planned operation at a time. A command writes its request to
 * the operation record (request.ts, record.ts). The loop below then observes, decides and acts
 * through a platform adapter (installation.ts) until the operation ends. Each operation has a
 * directory: databases/, data/migrate/, passwords/, scale/, shards/ and upgrade/.
 */

import { AssertionError } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { ErrorCode } from '../../common/errors/codes.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Installation } from './installation.ts';
import { Journal } from './journal.ts';
import { wait, type Action, type Context, type Operation, type Wait } from './operation.ts';
import {
  newRecord,
  withProgress,
  type OperationRecord,
  type Outcome,
  type RecordStore,
} from './record.ts';

const POLL_MS = 500;
const DISCOVER_MS = 5000;
const TRANSIENT: readonly ErrorCode[] = ['UNAVAILABLE', 'NO_PRIMARY', 'TIMEOUT', 'KUBECTL_FAILED'];
/**
 * Error types that indicate a bug. SyntaxError is excluded, because a truncated response can cause
 * it.
 */
const BUG_TYPES = [TypeError, RangeError, ReferenceError, AssertionError];

export interface ReconcilerOptions {
  readonly installation: Installation;
  readonly store: RecordStore;
  readonly operations: Readonly<Record<string, Operation>>;
  readonly log: (text: string) => void;
  /**
   * Runs one pass of the reconcile loop under mutual exclusion. A platform adapter supplies this
   * function to keep its own changes to the installation from overlapping with a pass.
   */
  readonly exclusively?: <T>(pass: () => Promise<T>) => Promise<T>;
  /**
   * Called while there is nothing to do. It must resolve when the record changes, or anything else
   * that an operation's `discover` has read. Without it, the reconciler keeps polling.
   */
  readonly untilChange?: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** What follows a pass: the next one at once, after a pause, or after a change. */
type Next = 'continue' | 'poll' | 'rest';

/**
 * Whether an error indicates a bug. Errors with a `cause` are excluded, because `fetch` reports
 * network errors as a TypeError with a `cause`.
 */
const isBug = (error: Error): boolean =>
  error.cause === undefined && BUG_TYPES.some((type) => error instanceof type);

/**
 * Decides whether an error fails the operation or is retried. A generic Error is retried, because
 * drivers and sockets throw one when a server dies.
 */
function resultOf(error: Error): Wait | Outcome {
  if (isBug(error)) {
    const reason = `Internal error. Report it as a bug:\n${error.stack}`;
    return { kind: 'failed', reason, code: 'INTERNAL_ERROR' };
  }
  if (error instanceof Problem && !TRANSIENT.includes(error.code))
    return { kind: 'failed', reason: error.message, code: error.code };
  return wait(error.message);
}

const isPassive = (decision: Action): decision is Wait | Outcome =>
  ['wait', 'done', 'failed'].includes(decision.kind);

/**
 * Carries out the planned operation that is stored in the operation record. Each installation runs
 * one reconciler.
 */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  #discoveredAt = -Infinity;
  /** The reasons for which the operation has waited since its last action. */
  readonly #awaited = new Set<string>();
  #progressedAt = performance.now();
  /** The last decision, and the time since which it has not changed. */
  #decided: { readonly what: unknown; readonly since: number } | undefined;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  /** Runs the reconcile loop until the signal aborts. Never rejects. */
  async run(): Promise<void> {
    const { log, signal, untilChange, exclusively = (pass) => pass() } = this.#options;
    let logged = '';
    while (!signal.aborted) {
      let next: Next = 'poll';
      try {
        next = await exclusively(() => this.#pass());
        if (next === 'continue') continue;
        logged = '';
      } catch (error) {
        const { message } = error as Error;
        if (message !== logged && !signal.aborted) log(message);
        logged = message;
      }
      if (next === 'rest' && untilChange !== undefined) await untilChange();
      else await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  /** Runs one observe, decide and act cycle. */
  async #pass(): Promise<Next> {
    const { store, operations, signal } = this.#options;
    const { value: record, version } = await store.read();
    if (record?.outcome !== null) return await this.#discover(record, version);
    const journal = new Journal(store, record.id);
    const context = this.#contextOf(record, journal);
    const operation = operations[record.request.kind];
    if (record.waiting === null) this.#awaited.clear();
    let result: Wait | Outcome;
    try {
      if (operation === undefined) throw unknownOperation(record);
      const observed = await operation.observe(context);
      const decision = operation.next(record.request, observed);
      const unchangedMs = this.#unchangedMs([record.id, decision]);
      if (!isPassive(decision)) {
        if (unchangedMs < (operation.settleMs ?? 0)) return 'poll';
        await this.#begin(decision, record, journal);
        await operation.act(decision, context);
        this.#decided = undefined;
        await journal.update((current) => ({ ...current, waiting: null }));
        return 'continue';
      }
      result = decision;
      this.#noteWait(decision.reason);
    } catch (error) {
      signal.throwIfAborted();
      result = resultOf(error as Error);
      this.#noteWait('any error');
    }
    await this.#record(this.#orTimeout(result, record), record, journal);
    return 'poll';
  }

  async #discover(last: OperationRecord | undefined, version: string): Promise<Next> {
    const { installation, store, operations } = this.#options;
    if (performance.now() - this.#discoveredAt < DISCOVER_MS) return 'poll';
    this.#discoveredAt = performance.now();
    let next: Next = 'rest';
    const keepPolling = (): void => void (next = 'poll');
    // A failure in one operation's discover() must not hide the work that another one found.
    const found = await Promise.allSettled(
      Object.values(operations).map(
        async (one) => await one.discover?.(installation, last, keepPolling),
      ),
    );
    for (const one of found)
      if (one.status === 'fulfilled' && one.value !== undefined)
        return (await store.write(newRecord(one.value, last), version)) ? 'continue' : 'poll';
    for (const one of found) if (one.status === 'rejected') throw one.reason;
    return next;
  }

  #contextOf({ id, request, checkpoint }: OperationRecord, journal: Journal): Context {
    const { installation, log, signal } = this.#options;
    return {
      installation,
      id,
      desired: request,
      checkpoint,
      save: (fields) =>
        journal.update((record) => ({
          ...record,
          checkpoint: { ...record.checkpoint, ...fields },
        })),
      report: (text) => {
        log(`${request.kind}: ${text}`);
        journal.report(text);
      },
      signal,
    };
  }

  #unchangedMs(what: unknown): number {
    if (this.#decided === undefined || !isDeepStrictEqual(what, this.#decided.what))
      this.#decided = { what, since: performance.now() };
    return performance.now() - this.#decided.since;
  }

  /**
   * Saves the start of an action in the operation record. The record is written even if unchanged:
   * the write fails if another operation has replaced this one, which prevents a stale action.
   */
  async #begin({ reason }: Action, record: OperationRecord, journal: Journal): Promise<void> {
    const isNew = reason !== record.step;
    await journal.update((current) =>
      isNew ? { ...withProgress(current, reason), step: reason, waiting: null } : current,
    );
    if (isNew) this.#options.log(`${record.request.kind}: ${reason}`);
    this.#options.signal.throwIfAborted();
  }

  /**
   * Restarts the operation's timeout when the operation waits for a new reason. A repeated reason
   * does not restart the timeout, so an operation that alternates between two reasons still times
   * out.
   */
  #noteWait(reason: string): void {
    if (!this.#awaited.has(reason)) this.#progressedAt = performance.now();
    this.#awaited.add(reason);
  }

  #orTimeout(result: Wait | Outcome, { request }: OperationRecord): Wait | Outcome {
    if (result.kind !== 'wait') return result;
    const timeoutMs = this.#options.operations[request.kind]?.timeoutMs ?? 0;
    if (performance.now() - this.#progressedAt < timeoutMs) return result;
    const reason =
      `Nothing has changed for ${timeoutMs / 60_000} minutes: ${result.reason.replace(/\.$/, '')}. ` +
      'Check npx holdfast status, then run the command again.';
    return { kind: 'failed', reason, code: 'TIMEOUT' };
  }

  async #record(result: Wait | Outcome, record: OperationRecord, journal: Journal): Promise<void> {
    if (result.kind !== 'wait') {
      await journal.update((current) => ({ ...current, waiting: null, outcome: result }));
      if (result.reason !== '') this.#options.log(`${record.request.kind}: ${result.reason}`);
    } else if (result.reason !== record.waiting?.reason) {
      const since = record.waiting?.since ?? new Date().toISOString();
      const waiting = { reason: result.reason, since };
      await journal.update((current) => ({ ...current, waiting }));
    }
  }
}

const unknownOperation = ({ request }: OperationRecord): Problem =>
  new Problem(
    `This installation has no ${request.kind} operation. Upgrade it to the release of the command.`,
    { code: 'UNSUPPORTED_VERSION' },
  );
