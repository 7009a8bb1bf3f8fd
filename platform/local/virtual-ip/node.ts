import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { localAddressOf, priorityOf } from '../../../common/config/sections/virtual-ip.ts';
import type { NodeSettings } from '../../../common/servers/keepalived/node.ts';
import { stateOf } from '../../../common/system/processes.ts';
import type { LocalConfig } from '../stack/config.ts';
import { portsFrom } from '../stack/layout.ts';
import { FRONT, NODES } from './addresses.ts';

/** The ports of HTTP and, with a certificate, HTTPS. */
export function clientPortsIn({ httpPort, settings }: LocalConfig): readonly number[] {
  const { certificate, port } = settings.edge.tls;
  return certificate === '' ? [httpPort] : [httpPort, port];
}

/** Returns the keepalived settings of one edge node. */
export function nodeSettings(config: LocalConfig, index: number): NodeSettings {
  const { virtualIp } = config.settings.edge;
  const healthUrlOf = (node: number): string =>
    `http://${FRONT.node(node)}:${portsFrom(config.basePort).nginxHealth(node)}/healthz`;
  return {
    name: `nginx-${index}`,
    virtualIp: localAddressOf(virtualIp),
    interface: FRONT.name,
    address: FRONT.node(index),
    routerId: virtualIp.routerId,
    priority: priorityOf(virtualIp.priorities, index),
    advertMs: virtualIp.advertMs,
    ports: clientPortsIn(config),
    serve: true,
    // A user namespace does not permit real-time scheduling.
    realtime: false,
    keepsTtl: true,
    healthUrls: [healthUrlOf(index)],
    peers: NODES.filter((node) => node !== index).map((node) => ({
      address: FRONT.node(node),
      healthUrl: healthUrlOf(node),
    })),
  };
}

/**
 * The files of the agent, our Node.js wrapper around keepalived, in the directory of a
 * `keepalived-N` process.
 */
export const agentFilesIn = (directory: string) =>
  ({
    /** The settings file that the agent polls. */
    settings: join(directory, 'agent.json'),
    pid: join(directory, 'agent.pid'),
    /**
     * A marker file that exists while nginx is stopping, and makes this node give up the virtual
     * IP.
     */
    leaving: join(directory, 'leaving'),
  }) as const;

/** Whether the `keepalived-N` process that uses this directory is suspended by SIGSTOP. */
export function isPaused(directory: string): boolean {
  try {
    return stateOf(Number(readFileSync(agentFilesIn(directory).pid, 'utf8'))) === 'stopped';
  } catch {
    // The PID file is missing until the process first starts, and such a process is not paused.
    return false;
  }
}
