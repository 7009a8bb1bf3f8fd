import { Gauge, type Registry } from 'prom-client';
import type { Diagnosis } from '../diagnose/diagnosis.ts';
import type { Usage } from './report.ts';

const USES = {
  data: 'data',
  binaryLogs: 'binary_logs',
  relayLogs: 'relay_logs',
  other: 'other',
} as const satisfies Record<keyof Usage, string>;

/** Creates the gauges of the members' volumes, and returns the function that sets them. */
export function volumeGauges(registers: Registry[]): (snapshot: { diagnosis: Diagnosis }) => void {
  const gauge = (name: string, help: string, ...labels: readonly string[]): Gauge =>
    new Gauge({
      name: `holdfast_operator_volume_${name}`,
      help,
      labelNames: ['member', ...labels],
      registers,
    });
  const size = gauge('size_bytes', "Size of the member's volume");
  const free = gauge('free_bytes', "Free space on the member's volume");
  const low = gauge('low', "1 while purging binary logs cannot free enough of the member's volume");
  const used = gauge(
    'used_bytes',
    'What uses a volume that is low on space; otherwise absent',
    'by',
  );
  return ({ diagnosis }) => {
    for (const one of [size, free, low, used]) one.reset();
    for (const [member, { volume }] of diagnosis) {
      if (volume === undefined || volume === null) continue;
      size.set({ member }, volume.sizeBytes);
      free.set({ member }, volume.freeBytes);
      low.set({ member }, Number(volume.state !== 'ok'));
      for (const [use, bytes] of Object.entries(volume.usage ?? {}) as [keyof Usage, number][])
        used.set({ member, by: USES[use] }, bytes);
    }
  };
}
