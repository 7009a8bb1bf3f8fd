import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { until } from '../../../../common/async/wait.ts';
import type { Kube } from '../../../../common/kubernetes-client/client.ts';
import type { OperationRecord } from '../../../../maintenance/record.ts';
import { recordStore } from '../../../../platform/kubernetes/installation/stores.ts';
import { signalServer } from '../../../../platform/kubernetes/processes.ts';
import type { Installation } from './installation.ts';

/** Waits until the stored record of the latest maintenance operation satisfies `holds`. */
export const untilRecorded = (
  kube: Kube,
  holds: (record: OperationRecord) => boolean,
): Promise<OperationRecord> =>
  until({ what: `A record with ${String(holds)}`, timeoutMs: 600_000, everyMs: 200 }, async () => {
    const { value } = await recordStore(kube).read();
    return value !== undefined && holds(value) ? value : null;
  });

const leaseOf = async (kube: Kube) => (await kube.get('leases', 'holdfast-maintenance')).spec;

export const activeReconciler = async (kube: Kube): Promise<string> =>
  (await leaseOf(kube)).holderIdentity ?? '';

export const signalReconciler = (
  kube: Kube,
  pod: string,
  signal: 'KILL' | 'STOP' | 'CONT',
): Promise<void> =>
  signalServer(kube, pod, { container: 'maintenance', process: 'node|*/node' }, signal);

/**
 * Starts a CLI command that requests a maintenance operation. Kills the CLI process once the
 * reconciler has begun the operation.
 */
export async function requestAndLeave(
  kube: Installation,
  ...args: readonly string[]
): Promise<void> {
  const { child, ended } = kube.start(...args);
  const begun = untilRecorded(kube, ({ outcome, step }) => outcome === null && step !== null);
  await Promise.race([begun, ended]).finally(() => child.kill('SIGKILL'));
  const { code, stderr } = await ended;
  assert.equal(code, null, stderr);
}

/**
 * Kills the reconciler process. If the container has already restarted, deletes the pod instead, to
 * avoid kubelet's restart backoff.
 */
async function endReconciler(kube: Kube): Promise<true> {
  const { holderIdentity: name = '', renewTime = 0 } = await leaseOf(kube);
  const container = async () => (await kube.find('pods', name))?.status.containerStatuses?.[0];
  const { restartCount: before, state } = (await container()) ?? {};
  // Kill the reconciler process only after it has renewed the Lease. A process that is still
  // starting has no work to interrupt, and killing it would only make the next process wait for the
  // Lease to expire.
  const startedAt = new Date(state?.running?.startedAt ?? NaN);
  assert.ok(new Date(renewTime) > startedAt, `No running process of ${name} has the Lease.`);
  // Ignore errors, because killing the container can also end the exec session.
  if (before === 0) await signalReconciler(kube, name, 'KILL').catch(() => undefined);
  else await kube.delete('pods', name);
  const wait = { what: `The end of ${name}`, timeoutMs: 120_000, everyMs: 250 };
  return await until(wait, async () => (await container())?.restartCount !== before || null);
}

export const killReconciler = (kube: Kube): Promise<true> =>
  until({ what: 'An active reconciler', timeoutMs: 120_000, everyMs: 200 }, () =>
    endReconciler(kube),
  );

/**
 * Kills the reconciler at each step of the current maintenance operation, and asserts that the
 * operation still succeeds.
 */
export async function killReconcilerAtEachStep(t: TestContext, kube: Kube): Promise<void> {
  const steps = new Set<string | null>();
  for (;;) {
    const { step, outcome } = await untilRecorded(
      kube,
      (one) => one.outcome !== null || !steps.has(one.step),
    );
    if (outcome !== null) return assert.equal(outcome.kind, 'done', outcome.reason);
    steps.add(step);
    await killReconciler(kube);
    t.diagnostic(`ended the reconciler at: ${step}`);
  }
}
