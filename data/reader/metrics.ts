import { Gauge, Registry } from 'prom-client';
import type { ReaderView } from '../../common/config/reader-api.ts';

/** @param view returns the current status; called on every scrape */
export function readerMetrics(view: () => ReaderView): Registry {
  const registry = new Registry();
  const gauge = (name: string, help: string, read: (now: ReaderView) => number | null): Gauge =>
    new Gauge({
      name,
      help,
      registers: [registry],
      collect(): void {
        const value = read(view());
        if (value === null) this.remove();
        else this.set(value);
      },
    });
  gauge('holdfast_reader_serving', '1 while the reader gets new connections, otherwise 0', (now) =>
    Number(now.isServing),
  );
  gauge(
    'holdfast_reader_lag_seconds',
    'Replication lag, including readers.delaySeconds. Absent while the reader does not replicate',
    (now) => now.lagSeconds,
  );
  return registry;
}
