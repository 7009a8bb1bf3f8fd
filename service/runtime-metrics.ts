import { setTimeout as sleep } from 'node:timers/promises';
import { type Counter, type Registry, collectDefaultMetrics } from 'prom-client';

/** The sampling interval of the event loop delay. Its timer is much of an idle process's CPU use. */
const SAMPLE_MS = 100;

/**
 * Registers the metrics of the Node.js runtime, whose timers then run until the process exits.
 * @returns a promise that resolves when there is a first sample
 */
export async function collectRuntimeMetrics(registry: Registry): Promise<void> {
  const { user, system } = process.cpuUsage();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: SAMPLE_MS });
  // prom-client counts CPU time only from now on.
  for (const [name, microseconds] of [
    ['process_cpu_user_seconds_total', user],
    ['process_cpu_system_seconds_total', system],
    ['process_cpu_seconds_total', user + system],
  ] as const)
    (registry.getSingleMetric(name) as Counter).inc(microseconds / 1e6);
  // A delay is measured between two ticks.
  await sleep(2.5 * SAMPLE_MS);
}
