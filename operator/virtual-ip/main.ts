/*
 * The main process of a keepalived pod. It runs VRRP for the virtual IP on one edge node, and
 * forwards that address to an edge pod on the same node.
 *
 * - discovery.ts: tracks the edge nodes (members.ts) and this node's edge pods (local-edges.ts)
 * - forward.ts: maintains the DNAT rules
 * - common/servers/keepalived/: the agent that configures and runs keepalived
 */

import { networkInterfaces } from 'node:os';
import { ConfigError } from '../../common/config/environment.ts';
import { Problem } from '../../common/errors/problem.ts';
import { ApiError } from '../../common/kubernetes-client/api.ts';
import { runAgent } from '../../common/servers/keepalived/agent.ts';
import type { NodeSettings } from '../../common/servers/keepalived/node.ts';
import type { Program } from '../../common/system/run.ts';
import { agentConfig, type AgentConfig } from './config.ts';
import { Discovery } from './discovery.ts';
import { Forwarder } from './forward.ts';
import { interfaceFor } from './members.ts';

const program = (name: string): Program => ({
  version: '',
  command: [name],
  extraArgs: [],
  env: {},
});

const log = (line: string): void =>
  void process.stdout.write(`${new Date().toISOString()} ${line}\n`);

async function main(config: AgentConfig): Promise<void> {
  const stopping = new AbortController();
  for (const name of ['SIGTERM', 'SIGINT']) process.on(name, () => stopping.abort());
  const discovery = new Discovery(config, log);
  await discovery.start();
  const { own, peers } = discovery;
  const device = interfaceFor(networkInterfaces(), config, own, peers);
  const forwarder = new Forwarder(config);

  const settings = (isHealthy: (url: string) => boolean): NodeSettings => {
    const edge = discovery.edges.choose(isHealthy);
    forwarder.forwardTo(edge?.ip);
    return {
      name: edge?.name ?? config.node,
      virtualIp: config.address,
      interface: device,
      address: own.address,
      routerId: config.routerId,
      priority: discovery.own.priority,
      advertMs: config.advertMs,
      ports: config.ports.map(({ port }) => port),
      serve: false,
      realtime: true,
      healthUrls: forwarder.isForwarding
        ? discovery.edges.inService.map((one) => one.healthUrl)
        : [],
      // Probe each peer node's keepalived agent, because network policies block access to the
      // peer's nginx pods. `outlivesServer` says that client connections can outlive the probed
      // process: restarting the agent does not close connections to nginx.
      peers: discovery.peers.map(({ address }) => ({
        address,
        healthUrl: `http://${address}:${config.statusPort}/healthz`,
        outlivesServer: true,
      })),
    };
  };

  const programs = { keepalived: program('keepalived'), nft: program('nft'), ip: program('ip') };
  const listen = { host: own.address, port: config.statusPort };
  const options = { programs, directory: config.directory, listen, settings, log };
  try {
    await runAgent(options, stopping.signal);
  } finally {
    await forwarder.remove();
  }
}

try {
  await main(agentConfig(process.env));
  process.exit(0);
} catch (error) {
  const isExpected = [Problem, ConfigError, ApiError].some((kind) => error instanceof kind);
  const { message, stack = message } = error as Error;
  process.stderr.write(`${isExpected ? message : stack}\n`);
  process.exit(1);
}
