/*
 * The supervised process `relay`, which connects the host to the virtual IP's network namespaces.
 * The host has no route into those namespaces, so the relay starts a child (hub-process.ts) in the
 * central "hub" namespace, and the two exchange listening sockets. Each process accepts connections
 * from the other process's namespace, and forwards the connections within its own namespace. The
 * argument is the path of `relay.json`, which is reread on SIGHUP.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Server, Socket } from 'node:net';
import { LOOPBACK } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { EXIT } from '../../../common/terminal/command.ts';
import { forward, listenFor, type RelayFile, type RelayMessage } from './forward.ts';

const [file = ''] = process.argv.slice(2);
const read = (): RelayFile => JSON.parse(readFileSync(file, 'utf8')) as RelayFile;
const { enterHub, outbound, health } = read();

const [program = '', ...args] = enterHub;
const main = programPath('platform/local/virtual-ip/hub-process.ts');
const hub = spawn(program, [...args, process.execPath, main], {
  stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
});
hub.once('exit', () => process.exit(EXIT.failed));
const sendToHub = (message: RelayMessage): boolean => hub.send(message);

function respondHealthy(probe: Socket): void {
  probe.on('error', () => undefined).resume();
  probe.end('HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n');
}

const open = new Set<number>();

async function updateInbound(): Promise<void> {
  const { inbound } = read();
  for (const port of open) {
    if (inbound.some((to) => to.port === port)) continue;
    open.delete(port);
    sendToHub({ kind: 'close', port });
  }
  for (const to of inbound.filter(({ port }) => !open.has(port))) {
    open.add(to.port);
    await listenFor({ host: LOOPBACK, port: to.port }, (server, sent) =>
      hub.send({ kind: 'forward', to } satisfies RelayMessage, server, sent),
    );
  }
}

hub.on('message', (message: RelayMessage, server: Server) => {
  if (message.kind !== 'forward') return;
  const { to } = message;
  if (to.port !== health.port) {
    server.on('connection', (client) => forward(client, to));
    return;
  }
  server.on('connection', respondHealthy);
  // This is the health check socket, which the child process sends after all other sockets. So
  // nginx can already reach the API, and it is safe to open the ports for clients.
  process.on('SIGHUP', () => void updateInbound());
  void updateInbound();
});
for (const on of [...outbound, health]) sendToHub({ kind: 'listen', on });
