import { setTimeout as sleep } from 'node:timers/promises';
import { untilTick } from '../async/wait.ts';
import type { HealthEvent, LayerHealth } from './layer-health.ts';
import { WITHDRAWAL_MS } from './self-test-routes.ts';
import type { SelfTest, Verdict } from './self-test.ts';

/**
 * The interval between self-tests, ms. It is not a round number, so that the tests cannot keep
 * missing the periodic stalls of a throttled process.
 */
const SETTLED_MS = 1130;
/** A layer whose problems are only reported is tested this many times less often. */
const REPORTED_FACTOR = 3;
/** The delay before the next self-test while a decision may be near, ms. */
const UNSETTLED_MS = 250;

export interface TestedProcess {
  readonly name: string;
  readonly layer: LayerHealth;
  /**
   * Runs the self-test, and delivers the verdict if the process acts on it by itself.
   * @throws Error if the process does not respond in time
   */
  readonly test: (verdict: Verdict | undefined) => Promise<SelfTest>;
  /** Called after each self-test, which waits for it. Must not reject. */
  readonly onResult: (events: readonly HealthEvent[]) => void | Promise<void>;
}

/** Tests a process until the signal aborts. */
export async function testUntil(signal: AbortSignal, process: TestedProcess): Promise<void> {
  const { name, layer, test, onResult } = process;
  let withdrawnAt = -Infinity;
  let cannotServe = false;
  while (!signal.aborted) {
    const isWithdrawn = layer.stateOf(name).inService === false;
    if (isWithdrawn) withdrawnAt = performance.now();
    const mayLinger = performance.now() - withdrawnAt < WITHDRAWAL_MS;
    // A process that cannot serve is told to stay, because it may otherwise withdraw itself.
    const verdict: Verdict | undefined = isWithdrawn
      ? 'withdraw'
      : mayLinger || cannotServe
        ? 'return'
        : undefined;
    const result: SelfTest | undefined = await test(verdict).catch(() => undefined);
    if (signal.aborted) return;
    cannotServe = result?.canServe === false;
    const events = layer.record(name, result, performance.now());
    await onResult(events);
    // Deliver a new verdict without delay.
    if (events.length > 0) continue;
    if (layer.isUnsettled) await sleep(UNSETTLED_MS, undefined, { signal }).catch(() => undefined);
    else await untilTick(SETTLED_MS * (layer.mayWithdraw ? 1 : REPORTED_FACTOR), signal);
  }
}
