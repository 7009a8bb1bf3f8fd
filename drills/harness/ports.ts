import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** Ports are reserved in blocks of 100, below the operating system's ephemeral port range. */
const FIRST = 20_000;
const SIZE = 100;
const BLOCKS = 120;

/** Listens on a port; undefined when it is taken. */
async function hold(port: number): Promise<Server | undefined> {
  const server = createServer().listen({ port, host: '127.0.0.1', exclusive: true });
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}

async function isFree(port: number): Promise<boolean> {
  const server = await hold(port);
  server?.close();
  return server !== undefined;
}

/**
 * Reserves 100 consecutive loopback ports, of which all but the last can be used. As a lock, this
 * process listens on the last port for the rest of its life. Without the lock, another test could
 * take the port of a server that is briefly down, and clients would connect to the wrong server.
 * @returns the first port
 */
export const reservePorts = (): Promise<number> => reserveBlocks(1);

/**
 * Like {@link reservePorts}, but reserves consecutive blocks, which a sharded installation needs.
 * @returns the first port
 */
export async function reserveBlocks(count: number): Promise<number> {
  const start = Math.floor(Math.random() * BLOCKS);
  for (let step = 0; step < BLOCKS; step += 1) {
    const block = (start + step) % BLOCKS;
    if (block + count > BLOCKS) continue;
    const first = FIRST + SIZE * block;
    const held = await Promise.all(
      Array.from({ length: count }, (_, index) => reserveBlock(first + SIZE * index)),
    );
    if (!held.includes(undefined)) return first;
    for (const server of held) server?.close();
  }
  throw new Error(
    `No ${SIZE * count} ports in a row are free from ${FIRST}: end what listens there.`,
  );
}

/**
 * Reserves a block of ports by listening on its last port.
 * @returns the listening server, or undefined if any port of the block is taken
 */
async function reserveBlock(first: number): Promise<Server | undefined> {
  const held = await hold(first + SIZE - 1);
  if (held === undefined) return undefined;
  const others = Array.from({ length: SIZE - 1 }, (_, index) => isFree(first + index));
  if (!(await Promise.all(others)).includes(false)) return held.unref();
  held.close();
  return undefined;
}

/** The ports of the most recently reserved block that have not been handed out yet. */
let left: readonly number[] = [];

/** Returns free ports that stay reserved for this process. No port is returned twice. */
export async function freePorts(count: number): Promise<readonly number[]> {
  if (left.length < count) {
    const first = await reservePorts();
    left = Array.from({ length: SIZE - 1 }, (_, index) => first + index);
  }
  const given = left.slice(0, count);
  left = left.slice(count);
  return given;
}
