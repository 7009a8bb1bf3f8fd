import { Gauge, Registry } from 'prom-client';
import type { BackupView } from './status.ts';

const ageSeconds = (iso: string | null): number | undefined =>
  iso === null ? undefined : (Date.now() - Date.parse(iso)) / 1000;

/**
 * Creates the Prometheus metrics of the backup process. A gauge whose value is unknown exports no
 * sample.
 * @param status returns the current backup status; called on every scrape
 */
export function backupMetrics(
  status: () => Pick<BackupView, 'provenAt' | 'restorableUntil' | 'uploadedAt' | 'problem'>,
): Registry {
  const registry = new Registry();
  const gauge = (name: string, help: string, read: () => number | undefined): void => {
    const metric = new Gauge({
      name,
      help,
      registers: [],
      collect(): void {
        const value = read();
        if (value === undefined) this.remove();
        else this.set(value);
      },
    });
    registry.registerMetric(metric);
  };
  gauge(
    'holdfast_backup_proven_copy_age_seconds',
    'Seconds since a full backup was last verified. Absent until the first verification',
    () => ageSeconds(status().provenAt),
  );
  gauge(
    'holdfast_backup_restorable_age_seconds',
    'Seconds since the latest recovery point. Absent until there is one',
    () => ageSeconds(status().restorableUntil),
  );
  gauge(
    'holdfast_backup_last_upload_age_seconds',
    'Seconds since binary logs were last uploaded, or there was nothing new to upload. Counts ' +
      'from the start of the process until the first upload',
    () => ageSeconds(status().uploadedAt ?? null),
  );
  gauge('holdfast_backup_failing', '1 while backups are failing, otherwise 0', () =>
    status().problem === null ? 0 : 1,
  );
  return registry;
}
