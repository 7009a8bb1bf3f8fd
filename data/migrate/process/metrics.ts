import { Gauge, Registry } from 'prom-client';
import type { Report } from './supervisor.ts';

/** Builds the metrics for one scrape. They have no samples if no migration is in progress. */
export function migrationMetrics(report: Report): Registry {
  const registry = new Registry();
  const gauge = (
    name: string,
    help: string,
    value?: number | boolean | null,
    labels = {},
  ): void => {
    const metric = new Gauge({
      name: `holdfast_migration_${name}`,
      help,
      labelNames: Object.keys(labels),
      registers: [registry],
    });
    if (value === undefined || value === null) metric.remove({});
    else metric.set(labels, Number(value));
  };
  const { phase, lagSeconds, copy } = report ?? {};
  gauge('phase', '1 for the current phase: copying, following or promoted', report && 1, { phase });
  gauge(
    'broken',
    '1 when the follower has stopped permanently, otherwise 0',
    report && report.broken !== null,
  );
  gauge(
    'waiting',
    '1 while the follower retries after an error or does not report, otherwise 0',
    report === null || (report && report.waiting !== null),
  );
  gauge(
    'lag_seconds',
    'Age of the oldest change that is not applied. Absent while unknown',
    lagSeconds,
  );
  gauge('copied_bytes', 'Bytes copied so far. Absent after the copy', copy?.bytes);
  gauge('estimated_bytes', 'Estimated size of that copy', copy?.estimatedBytes);
  return registry;
}
