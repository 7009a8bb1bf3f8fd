import { Gauge, type Registry } from 'prom-client';
import type { Diagnosis } from '../diagnose/diagnosis.ts';

export function warmthGauges(registers: Registry[]): (snapshot: { diagnosis: Diagnosis }) => void {
  const gauge = new Gauge({
    name: 'holdfast_operator_buffer_pool_warmth_ratio',
    help: "Share of the primary's cached pages that the replica has too, compared by table",
    labelNames: ['member'],
    registers,
  });
  return ({ diagnosis }) => {
    gauge.reset();
    for (const [member, { warmth }] of diagnosis)
      if (typeof warmth === 'number') gauge.set({ member }, warmth);
  };
}
