import { connect, createServer } from 'node:net';
import { LOOPBACK } from '../../../common/names.ts';

/*
 * A TCP proxy that only copies bytes. Its arguments are the port to listen on and the server's
 * port.
 */

const [port = 0, target = 0] = process.argv.slice(2).map(Number);

createServer({ noDelay: true }, (client) => {
  const server = connect({ host: LOOPBACK, port: target, noDelay: true });
  client.on('error', () => server.destroy());
  server.on('error', () => client.destroy());
  client.pipe(server).pipe(client);
}).listen({ host: LOOPBACK, port, reusePort: process.platform === 'linux' });
