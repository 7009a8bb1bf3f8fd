import { ask } from '../../common/system/http.ts';
import type { GatewayCounts } from '../protocol.ts';

const TIMEOUT_MS = 1500;

/** The metrics of one gateway process. Counts are cumulative since it started. */
export interface GatewayReading {
  readonly connections: number;
  readonly waiting: number;
  readonly counts: GatewayCounts;
}

/**
 * Fetches `/metrics` from a loopback port.
 * @throws Error on a timeout or an HTTP error
 */
export async function metricsAt(port: number): Promise<string> {
  const request = { method: 'GET', path: '/metrics' } as const;
  const { status, body } = await ask(port, request, AbortSignal.timeout(TIMEOUT_MS));
  if (status !== 200) throw new Error(`GET /metrics on port ${port} returned HTTP ${status}`);
  return body;
}

/** Reads a gateway's `/metrics`, in the Prometheus text format. A missing series is 0. */
export function readGatewayMetrics(page: string): GatewayReading {
  const series = new Map(
    [...page.matchAll(/^holdfast_gateway_(\S+) (\d+)$/gm)].map(([, name = '', count]) => [
      name,
      count,
    ]),
  );
  const value = (name: string): number => Number(series.get(name) ?? 0);
  const recoveries = (outcome: string): number => value(`recoveries_total{outcome="${outcome}"}`);
  // Exclude connections that MySQL closed because of `KILL` or `wait_timeout`, since those were not
  // lost in a failover.
  const closed = [...series.keys()].filter(
    (name) => name.startsWith('closed_connections_total{') && !name.includes('"member_closed"'),
  );
  return {
    connections: value('connections'),
    waiting: value('held_sessions'),
    counts: {
      held: value('held_statements_total'),
      resume: recoveries('resume'),
      replay: recoveries('replay'),
      committed: recoveries('committed'),
      abort: recoveries('abort'),
      close: closed.reduce((sum, name) => sum + value(name), 0),
    },
  };
}
