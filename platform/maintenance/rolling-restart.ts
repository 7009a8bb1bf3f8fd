import { whyNotHealthy, whyNotRunning, whyNotWarm } from './health.ts';
import type { Observation, Unit } from './installation.ts';
import { wait, type Wait } from './operation.ts';
import { whyPaused } from './pause/refusal.ts';
import type { Outcome } from './record.ts';

export type RestartAction<U extends Unit = Unit> =
  | { readonly kind: 'restart'; readonly unit: U; readonly reason: string }
  | { readonly kind: 'switch over'; readonly reason: string };

/**
 * Returns the next step of a rolling restart. Units (processes or pods) restart one at a time, and
 * only while MySQL is healthy and the other units of the same kind are running. The primary
 * restarts last, after a switchover. Both wait for the replicas that are reloading their buffer pools.
 * @param pending the units that still need a restart, in order
 * @returns undefined when nothing is pending
 */
export function nextRestart<U extends Unit>(
  pending: readonly U[],
  { operator, processes }: Observation,
): RestartAction<U> | Wait | Outcome | undefined {
  const [first] = pending;
  if (first === undefined) return undefined;
  const peers = processes.filter(({ kind }) => kind === first.kind);
  const isDown = peers.some(({ name, state }) => name === first.name && state !== 'running');
  // Do not wait for a healthy stack before restarting the backup process, or a non-MySQL process
  // that is already down. Neither restart reduces availability, and the new settings may be what
  // fixes a process that is down.
  const isHarmless = first.kind === 'backup' || (isDown && first.kind !== 'mysql');
  const paused = isHarmless ? undefined : whyPaused(processes);
  if (paused !== undefined) {
    const refusal = `Cannot restart ${first.name}: ${paused}`;
    return { kind: 'failed', reason: refusal, code: 'OPERATION_REFUSED' };
  }
  const reason = isHarmless ? undefined : (whyNotHealthy(operator) ?? whyNotRunning(peers));
  if (reason !== undefined) return wait(reason);
  const unit = pending.find(({ kind, name }) => kind === first.kind && name !== operator?.primary);
  const cold = first.kind === 'mysql' ? whyNotWarm(operator, unit?.name) : undefined;
  if (cold !== undefined) return wait(cold);
  return unit === undefined
    ? { kind: 'switch over', reason: `switching the primary over from ${first.name}` }
    : { kind: 'restart', unit, reason: `updating ${unit.name}` };
}
