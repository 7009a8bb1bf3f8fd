import { Histogram, Summary, type Registry } from 'prom-client';

const SAMPLE_MS = 100;
/** An idle process is sampled less often, because the timer would be much of its CPU use. */
const IDLE = { utilization: 0.02, sampleMs: 1000 } as const;

/**
 * Exports the event loop utilization, which prom-client's default metrics lack. The metric names
 * are those of holdfast 0.2.0.
 */
export function collectEventLoopUtilization(registry: Registry): void {
  const shared = { help: 'Fraction of time that the event loop is busy', registers: [registry] };
  const metrics = [
    new Summary({
      ...shared,
      name: 'nodejs_eventloop_utilization_summary',
      maxAgeSeconds: 60,
      ageBuckets: 5,
    }),
    new Histogram({
      ...shared,
      name: 'nodejs_eventloop_utilization_histogram',
      buckets: [0.01, 0.05, 0.1, 0.25, 0.5, 0.6, 0.7, 0.75, 0.8, 0.9, 0.95, 0.99, 1],
    }),
  ];
  let previous = performance.eventLoopUtilization();
  const sample = (): void => {
    const { active, idle, utilization } = performance.eventLoopUtilization(previous);
    previous = performance.eventLoopUtilization();
    // A blocked event loop delays this timer, so record one sample for each interval that passed.
    for (let ms = SAMPLE_MS / 2; ms <= active + idle; ms += SAMPLE_MS)
      for (const metric of metrics) metric.observe(utilization);
    setTimeout(sample, utilization < IDLE.utilization ? IDLE.sampleMs : SAMPLE_MS).unref();
  };
  setTimeout(sample, SAMPLE_MS).unref();
}
