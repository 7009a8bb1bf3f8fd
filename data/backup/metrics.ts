import { Gauge, Registry } from 'prom-client';
import type { BackupView, VolumeView } from './status.ts';

const ageSeconds = (iso: string | null): number | undefined =>
  iso === null ? undefined : (Date.now() - Date.parse(iso)) / 1000;

/**
 * Creates the Prometheus metrics of the backup process. A gauge whose value is unknown exports no
 * sample.
 * @param status returns the current backup status; called on every scrape
 */
export function backupMetrics(
  status: () => Pick<
    BackupView,
    'provenAt' | 'restorableUntil' | 'uploadedAt' | 'problem' | 'volumes'
  >,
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
    () => ageSeconds(status().uploadedAt),
  );
  gauge('holdfast_backup_failing', '1 while backups are failing, otherwise 0', () =>
    status().problem === null ? 0 : 1,
  );
  const volumeGauge = (name: string, help: string, read: (volume: VolumeView) => number): void => {
    const metric = new Gauge({
      name,
      help,
      labelNames: ['volume'],
      registers: [],
      collect(): void {
        this.reset();
        for (const volume of status().volumes) this.labels(volume.name).set(read(volume));
      },
    });
    registry.registerMetric(metric);
  };
  volumeGauge(
    'holdfast_backup_volume_size_bytes',
    'Size of the volume of the working directory (work) or of a local repository (repository)',
    ({ sizeBytes }) => sizeBytes,
  );
  volumeGauge(
    'holdfast_backup_volume_free_bytes',
    'Free space on a volume that backups use',
    ({ freeBytes }) => freeBytes,
  );
  volumeGauge(
    'holdfast_backup_volume_low',
    '1 while a volume that backups use is nearly full, otherwise 0',
    ({ warning }) => (warning === null ? 0 : 1),
  );
  return registry;
}
