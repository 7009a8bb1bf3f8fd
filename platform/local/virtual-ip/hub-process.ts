/*
 * The child of relay-process.ts that runs in the virtual IP's central network namespace (the hub).
 * Together they forward TCP connections between that namespace and the host.
 */
import type { Server } from 'node:net';
import { LOOPBACK } from '../../../common/names.ts';
import { EXIT } from '../../../common/terminal/command.ts';
import { forward, listenFor, type RelayMessage } from './forward.ts';

const servers = new Map<number, Server>();

process.on('message', (message: RelayMessage, handle) => {
  switch (message.kind) {
    case 'forward': {
      const server = handle as Server;
      servers.set(message.to.port, server);
      server.on('connection', (client) => forward(client, message.to));
      break;
    }
    case 'listen': {
      const reply: RelayMessage = { kind: 'forward', to: { ...message.on, host: LOOPBACK } };
      void listenFor(message.on, (server, sent) => process.send?.(reply, server, {}, sent));
      break;
    }
    case 'close':
      servers.get(message.port)?.close();
      servers.delete(message.port);
  }
});
process.once('disconnect', () => process.exit(EXIT.ok));
