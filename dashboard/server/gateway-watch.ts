import type { GatewayCounts, GatewayView } from '../protocol.ts';
import { readGatewayMetrics, type GatewayReading } from './gateway-metrics.ts';
import type { SeenGateway } from './platforms/platform.ts';

const NONE: GatewayCounts = { held: 0, resume: 0, replay: 0, committed: 0, abort: 0, close: 0 };
const KEYS = Object.keys(NONE) as readonly (keyof GatewayCounts)[];

const add = (a: GatewayCounts, b: GatewayCounts, factor = 1): GatewayCounts =>
  KEYS.reduce((sum, key) => ({ ...sum, [key]: a[key] + b[key] * factor }), NONE);

/** Adds up the metrics of the gateway processes, across their restarts. */
export class GatewayWatch {
  /** The last reading of each process. */
  readonly #last = new Map<string, GatewayReading & { readonly start: string }>();
  #total = NONE;

  /** Records one poll of the gateways' metrics. */
  update(seen: SeenGateway | null): GatewayView | null {
    if (seen === null) return null;
    const readings = seen.processes.flatMap(({ name, start, metrics }) =>
      metrics === null ? [] : [{ name, start, ...readGatewayMetrics(metrics) }],
    );
    for (const reading of readings) {
      const { name, start, counts } = reading;
      const last = this.#last.get(name);
      const isSame = last?.start === start && KEYS.every((key) => counts[key] >= last.counts[key]);
      this.#total = add(this.#total, isSame ? add(counts, last.counts, -1) : counts);
      this.#last.set(name, reading);
    }
    return {
      address: seen.address,
      readAddress: seen.readAddress,
      processes: readings.map(({ name, connections }) => ({ name, connections })),
      waiting: readings.reduce((sum, { waiting }) => sum + waiting, 0),
      counts: this.#total,
    };
  }
}
