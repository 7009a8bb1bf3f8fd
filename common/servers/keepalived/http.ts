import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { Gauge, Registry } from 'prom-client';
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
  const respond = async (path: string): Promise<readonly [number, string, string]> => {
    if (path === '/status') return [200, 'application/json', `${JSON.stringify(status())}\n`];
    if (path === '/metrics') return [200, metrics.contentType, await metrics.metrics()];
    if (path === '/readyz' && status().state === 'fault') return [503, 'text/plain', 'fault\n'];
    if (path === '/healthz' || path === '/readyz') return [200, 'text/plain', 'ok\n'];
    return [404, 'text/plain', 'Expected /status, /metrics, /healthz or /readyz.\n'];
  };
  const server = createServer(({ url = '' }, response) => {
    void respond(url.replace(/\?.*/, '')).then(([code, type, body]) =>
      response.writeHead(code, { 'content-type': type }).end(body),
    );
  });
  await once(server.listen(listen), 'listening');
  return server;
}
