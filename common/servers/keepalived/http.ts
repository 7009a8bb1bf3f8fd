import { once } from 'node:events';
import type { Server } from 'node:http';
import { Gauge, Registry } from 'prom-client';
import { jsonRoute, metricsRoute, probeRoute, statusServer } from '../../system/status-server.ts';
import type { AgentStatus } from './status.ts';

/** The Prometheus metrics of the agent that controls keepalived on one node. */
export function virtualIpMetrics(status: () => AgentStatus): Registry {
  const registry = new Registry();
  registry.registerMetric(
    new Gauge({
      name: 'holdfast_virtual_ip_held',
      help: '1 while this node holds the virtual IP, otherwise 0.',
      labelNames: ['address', 'nginx'],
      registers: [],
      collect() {
        const { address, name, state } = status();
        this.reset();
        this.set({ address, nginx: name }, state === 'master' ? 1 : 0);
      },
    }),
  );
  return registry;
}

/**
 * Serves the keepalived agent's `/status`, `/metrics`, `/healthz` and `/readyz`. `/healthz`
 * succeeds while the agent runs, and `/readyz` while the nginx on the agent's node is healthy.
 * @throws Error when the port is in use
 */
export async function serveStatus(
  listen: { readonly host: string; readonly port: number },
  status: () => AgentStatus,
): Promise<Server> {
  const metrics = virtualIpMetrics(status);
  const server = statusServer({
    '/status': jsonRoute(status),
    '/metrics': metricsRoute(() => metrics.metrics()),
    '/healthz': probeRoute(),
    '/readyz': probeRoute(() => (status().state === 'fault' ? 'fault' : undefined)),
  });
  await once(server.listen(listen), 'listening');
  return server;
}
