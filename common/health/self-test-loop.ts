import { setTimeout as sleep } from 'node:timers/promises';
import type { HealthEvent, LayerHealth } from './layer-health.ts';
import { WITHDRAWAL_MS } from './self-test-routes.ts';
import type { SelfTest, Verdict } from './self-test.ts';

/** The interval between self-tests, ms. It is short only while a decision may be near. */
const INTERVAL_MS = { settled: 1000, unsettled: 250 } as const;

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
  while (!signal.aborted) {
    const isWithdrawn = layer.stateOf(name).inService === false;
    if (isWithdrawn) withdrawnAt = performance.now();
    const mayLinger = performance.now() - withdrawnAt < WITHDRAWAL_MS;
    const verdict = isWithdrawn ? 'withdraw' : mayLinger ? 'return' : undefined;
    const result = await test(verdict).catch(() => undefined);
    if (signal.aborted) return;
    const events = layer.record(name, result, performance.now());
    await onResult(events);
    // Deliver a new verdict without delay.
    if (events.length > 0) continue;
    // Without jitter, the tests could keep missing the stalls of a process that is throttled.
    const pauseMs =
      INTERVAL_MS[layer.isUnsettled ? 'unsettled' : 'settled'] * (0.7 + 0.6 * Math.random());
    await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
  }
}
