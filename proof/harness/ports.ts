import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** Blocks of a hundred, below the range in which systems choose ports for outgoing connections. */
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
 * Reserves a hundred ports in a row on loopback, of which all but the last can be used. This
 * process listens on the last one until it ends: else another test could take the port of a server
 * that is down for a moment, and its clients would talk to the wrong one.
 * @returns the first port
 */
export const reservePorts = (): Promise<number> => reserveBlocks(1);

/**
 * Like {@link reservePorts}, for several blocks in a row, as an installation with shards needs.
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

/** @returns the server on the block's last port; undefined when any of its ports is taken */
async function reserveBlock(first: number): Promise<Server | undefined> {
  const held = await hold(first + SIZE - 1);
  if (held === undefined) return undefined;
  const others = Array.from({ length: SIZE - 1 }, (_, index) => isFree(first + index));
  if (!(await Promise.all(others)).includes(false)) return held.unref();
  held.close();
  return undefined;
}

/** Ports of the last block that nobody has got. */
let left: readonly number[] = [];

/** Gives ports that are free and stay reserved for this process. None is given twice. */
export async function freePorts(count: number): Promise<readonly number[]> {
  if (left.length < count) {
    const first = await reservePorts();
    left = Array.from({ length: SIZE - 1 }, (_, index) => first + index);
  }
  const given = left.slice(0, count);
  left = left.slice(count);
  return given;
}
