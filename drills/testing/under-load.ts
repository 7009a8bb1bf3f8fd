import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { sharedNow } from '../../dashboard/server/clock.ts';
import { Recording } from '../../dashboard/server/recording.ts';
import { CLUSTER_LOAD, type LoadOptions } from '../api/load/load.ts';
import type { Figures } from '../api/load/requests.ts';
import { inSteps } from '../faults/steps.ts';
import { details, isPassed } from '../results.ts';
import { newMarker, runOnce } from '../run.ts';
import type { AllowedFailures, DrillContext } from '../scenario.ts';
import type { StackUnderTest } from '../stack/under-test.ts';

interface Setup {
  readonly stack: StackUnderTest;
  readonly failures?: AllowedFailures;
  readonly load?: LoadOptions;
}

/**
 * Runs `act` under a drill's load. No write may be lost or duplicated, no response may be stale,
 * and by default no request may fail. Afterward, the stack must be healthy and its members must
 * have equal data.
 */
export async function underLoad(
  t: TestContext,
  { stack, failures = 'none', load = CLUSTER_LOAD }: Setup,
  act: (stage: DrillContext) => Promise<unknown>,
): Promise<Figures> {
  const fault = inSteps<DrillContext>(async (stage, steps) => {
    steps.did('The action began.');
    await act(stage);
    steps.did('The action ended.');
  });
  const calm = { beforeMs: 1000, afterMs: 1000 };
  const recording = new Recording();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
  const { outcome } = await runOnce(
    { name: 'test', says: t.name, load, bounds: { failures }, calm, fault },
    { stack, own: null, now: sharedNow, signal: t.signal, note: () => undefined, recording },
    { run: 1, marker: newMarker(), file: join(directory, 'history.jsonl') },
  );
  assert.ok(outcome.kind === 'judged' && isPassed(outcome), details(outcome));
  rmSync(directory, { recursive: true });
  t.diagnostic(JSON.stringify(outcome.verdict.figures));
  return outcome.verdict.figures;
}
