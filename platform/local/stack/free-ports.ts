import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { LocalConfig } from './config.ts';
import { allPorts, syncProxyPorts } from './layout.ts';

/**
 * Reserves a port by listening on it.
 * @param setting the setting that changes this port, for the error message
 * @returns the listening server, or undefined if another program uses the port
 */
export async function hold(
  port: number,
  setting = 'PORT',
  host = LOOPBACK,
): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  server.listen({ port, host, exclusive: true });
  try {
    await once(server, 'listening');
    return server;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE') return undefined;
    if (code !== 'EACCES') throw cause;
    const text = `Permission denied to listen on port ${port}. Set ${setting} to a port above 1023.`;
    throw new Problem(text, { code: 'INVALID_CONFIG', cause });
  }
}

const FORWARDED_MS = 2000;

/** Whether a NAT rule, such as Docker's for a published port, sends the port's connections elsewhere. */
async function isForwarded(server: Server, port: number): Promise<boolean> {
  let hasArrived = false;
  server.once('connection', () => (hasArrived = true));
  const socket = connect(port, LOOPBACK).on('error', () => undefined);
  socket.setTimeout(FORWARDED_MS, () => socket.destroy());
  await new Promise((resolve) => socket.end().resume().on('close', resolve));
  // Wait one more event loop turn for the server's `connection` event. If this process stalled, the
  // socket's timeout can fire before that event, and the port would wrongly appear to be forwarded.
  await setImmediate();
  return !hasArrived;
}

/**
 * The error message for ports that are in use.
 * @param setting the setting that changes these ports, such as `PORT=NUMBER`
 */
export function takenText(
  taken: readonly { readonly port: number; readonly name: string }[],
  setting: string,
): string {
  const names = [...new Set(taken.map(({ name }) => name))].join(', ');
  const [port, is, it] = taken.length === 1 ? ['Port', 'is', 'it'] : ['Ports', 'are', 'them'];
  return (
    `${port} ${taken.map((one) => one.port).join(', ')} (for ${names}) ${is} in use by ` +
    `another program. Stop that program, or change ${it} with ${setting}.`
  );
}

/**
 * Checks that every port of the stack is free, and reserves the API's port until nginx starts.
 * nginx binds with SO_REUSEPORT, so two stacks that start concurrently would otherwise serve each
 * other's clients.
 * @returns a function that releases the API's port
 * @throws Problem that names the ports in use, and the setting that changes them
 */
export async function claimPorts({
  httpPort,
  basePort,
  counts,
}: Pick<LocalConfig, 'httpPort' | 'basePort'> & Partial<Pick<LocalConfig, 'counts'>>): Promise<
  () => Promise<void>
> {
  const ports = [...allPorts(basePort, counts), ...syncProxyPorts(basePort)];
  if (counts?.edge === 0) {
    await requireFree(ports);
    return () => Promise.resolve();
  }
  const service = await hold(httpPort);
  if (service === undefined)
    throw new Problem(takenText([{ port: httpPort, name: 'the API' }], 'PORT=NUMBER'), {
      code: 'PORT_IN_USE',
    });
  const release = (): Promise<void> => service[Symbol.asyncDispose]();
  try {
    if (await isForwarded(service, httpPort))
      throw new Problem(
        `Port ${httpPort} (for the API) is forwarded to another server, such as a container or a kind cluster. Remove the forwarding, or change the port with PORT=NUMBER.`,
        { code: 'PORT_IN_USE' },
      );
    await requireFree(ports);
  } catch (error) {
    await release();
    throw error;
  }
  return release;
}

/**
 * Checks that all of the ports are free.
 * @throws Problem that names the ports that are taken
 */
export async function requireFree(
  ports: readonly { readonly port: number; readonly name: string; readonly host?: string }[],
  setting = 'HOLDFAST_BASE_PORT=NUMBER',
): Promise<void> {
  const servers = await Promise.all(ports.map(({ port, host }) => hold(port, 'PORT', host)));
  for (const server of servers) await server?.[Symbol.asyncDispose]();
  const taken = ports.filter((_, index) => servers[index] === undefined);
  if (taken.length > 0) throw new Problem(takenText(taken, setting), { code: 'PORT_IN_USE' });
}
