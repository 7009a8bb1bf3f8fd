import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_COUNTS } from '../../../common/config/sections/counts.ts';
import { localAddressOf } from '../../../common/config/sections/virtual-ip.ts';
import { diskProblem } from '../../../common/errors/problem.ts';
import { CACHE_DIR, programPath } from '../../../common/paths.ts';
import { signalGroup, signalProcess } from '../../../common/system/processes.ts';
import { portsOfWeb } from '../links/addresses.ts';
import { inherited, pathsIn, portsFrom } from '../stack/layout.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import { nginxSpec } from '../stack/specs/nginx.ts';
import type { Launch, Patience, ProcessSpec } from '../supervisor/spec.ts';
import { BACK, NODES } from './addresses.ts';
import type { RelayFile } from './forward.ts';
import type { AgentFile } from './keepalived-process.ts';
import { unprivileged, type Namespace } from './namespaces.ts';
import type { VirtualNetwork } from './network.ts';
import { agentFilesIn, clientPortsIn, isPaused, nodeSettings } from './node.ts';

/** How long a stopping nginx waits for the virtual IP to move to another node. */
const HANDOVER_MS = 500;

/**
 * The relay, which forwards all traffic between the host and the virtual IP, gets longer liveness
 * timeouts, because killing it breaks every connection.
 */
const RELAY_PATIENCE: Patience = { silentMs: 3000, busyMs: 15_000 };
/**
 * The liveness timeouts of nginx and keepalived. Their probes pass through the relay process, so
 * these timeouts exceed the relay's. Otherwise, a hung relay would get nginx and keepalived killed.
 * While a frozen nginx awaits its timeout, VRRP moves traffic to another nginx.
 */
const NODE_PATIENCE: Patience = { silentMs: 6000, busyMs: 20_000 };

const nodeLaunch = (source: string, argument: string): Launch => ({
  argv: [process.execPath, programPath(source), argument],
  env: { NODE_COMPILE_CACHE: join(CACHE_DIR, 'compiled'), ...inherited() },
});

/** Writes atomically, because the file may be read at any moment. */
function writeJson(path: string, content: object): void {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o750 });
    writeFileSync(`${path}.next`, `${JSON.stringify(content, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(`${path}.next`, path);
  } catch (error) {
    throw diskProblem(error, 'Writing the configuration of the virtual IP', dirname(path));
  }
}

/** The path of `relay.json`. */
export const relayFileIn = (dataDir: string): string =>
  join(pathsIn(dataDir).process('relay'), 'relay.json');

function relaySpec({ dataDir, config }: StackDependencies, { hub }: VirtualNetwork): ProcessSpec {
  const ports = portsFrom(config.basePort);
  const virtualIp = localAddressOf(config.settings.edge.virtualIp);
  const health = { host: BACK.hub, port: ports.relay };
  const mostWeb = { ...config, counts: MAX_COUNTS.local };
  const content: RelayFile = {
    enterHub: hub.enter([]),
    inbound: [
      ...clientPortsIn(config).map((port) => ({ host: virtualIp, port })),
      ...NODES.flatMap((index) =>
        [ports.nginxHealth, ports.keepalived].map((portOf) => ({
          host: BACK.node(index),
          port: portOf(index),
        })),
      ),
      health,
    ],
    outbound: portsOfWeb(mostWeb).map((port) => ({ host: BACK.hub, port })),
    health,
  };
  const file = relayFileIn(dataDir);
  const probe = { port: health.port, path: '/' };
  return {
    name: 'relay',
    kind: 'relay',
    cwd: dataDir,
    port: config.httpPort,
    logFile: pathsIn(dataDir).log('relay'),
    launch: () => {
      writeJson(file, content);
      return nodeLaunch('platform/local/virtual-ip/relay-process.ts', file);
    },
    revision: JSON.stringify(content),
    reload: async (pid) => {
      writeJson(file, content);
      signalProcess(pid, 'SIGHUP');
    },
    stopTimeoutMs: 2000,
    ready: probe,
    alive: { ...probe, ...RELAY_PATIENCE },
  };
}

interface Node {
  readonly index: number;
  readonly namespace: Namespace;
  /** The directory of the node's keepalived process. */
  readonly directory: string;
}

function keepalivedSpec(
  { dataDir, config }: StackDependencies,
  { programs }: VirtualNetwork,
  { index, namespace, directory }: Node,
): ProcessSpec {
  const name = `keepalived-${index}`;
  const port = portsFrom(config.basePort).keepalived(index);
  const listen = { host: BACK.node(index), port };
  const content: AgentFile = { programs, listen, node: nodeSettings(config, index) };
  const write = (): void => writeJson(agentFilesIn(directory).settings, content);
  const probe = { port, path: '/healthz' };
  return {
    name,
    kind: 'keepalived',
    cwd: dataDir,
    port,
    version: `keepalived ${programs.keepalived.version}`,
    logFile: pathsIn(dataDir).log(name),
    launch: () => {
      write();
      const { argv, env } = nodeLaunch(
        'platform/local/virtual-ip/keepalived-process.ts',
        directory,
      );
      return { argv: namespace.enter(argv), env };
    },
    revision: JSON.stringify(content),
    reload: async () => write(),
    askToStop: async (pid) => {
      signalGroup(pid, 'SIGCONT');
      signalProcess(pid, 'SIGTERM');
    },
    stopTimeoutMs: 8000,
    ready: probe,
    alive: { ...probe, ...NODE_PATIENCE, isPaused: () => isPaused(directory) },
  };
}

function nginxInNamespace(
  parts: StackDependencies,
  { index, namespace, directory }: Node,
): ProcessSpec {
  const webPorts = portsOfWeb(parts.config).map((port) => `${BACK.hub}:${port}`);
  const spec = nginxSpec(parts, index, { address: '0.0.0.0', webPorts });
  const { leaving } = agentFilesIn(directory);
  /** Moves the virtual IP to another nginx before this one drains its connections. */
  const handOver = async (): Promise<void> => {
    try {
      writeFileSync(leaving, '');
    } catch {
      // The file that tells keepalived to release the virtual IP could not be written, for example
      // because the disk is full. Drain nginx anyway: the virtual IP still moves once nginx has
      // exited.
      return;
    }
    await sleep(HANDOVER_MS);
  };
  return {
    ...spec,
    launch: async (...args) => {
      rmSync(leaving, { force: true });
      const launch = await spec.launch(...args);
      return { ...launch, argv: namespace.enter(unprivileged(launch.argv)) };
    },
    drain: async () => {
      await handOver();
      await spec.drain?.();
    },
    askToStop: async (pid) => {
      signalGroup(pid, 'SIGCONT');
      await spec.askToStop?.(pid);
    },
    ...(spec.alive && {
      alive: { ...spec.alive, ...NODE_PATIENCE, isPaused: () => isPaused(directory) },
    }),
  };
}

/**
 * The process specs for the virtual IP: each nginx with its keepalived, and the relay that connects
 * their network namespaces to the host.
 */
export function virtualIpSpecs(
  { config, dataDir }: StackDependencies,
  network: VirtualNetwork,
): readonly ((parts: StackDependencies) => ProcessSpec)[] {
  const nodes = network.nodes.slice(0, config.counts.edge).map((namespace, index) => ({
    index,
    namespace,
    directory: pathsIn(dataDir).process(`keepalived-${index}`),
  }));
  return [
    (parts) => relaySpec(parts, network),
    ...nodes.map((node) => (parts: StackDependencies) => nginxInNamespace(parts, node)),
    ...nodes.map((node) => (parts: StackDependencies) => keepalivedSpec(parts, network, node)),
  ];
}
