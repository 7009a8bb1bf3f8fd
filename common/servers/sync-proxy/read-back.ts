import { constants, fstatSync } from 'node:fs';
import { open } from 'node:fs/promises';

/** Direct I/O needs buffers and offsets that are aligned to the disk's blocks. */
const ALIGNMENT = 4096;
const CHUNK_BYTES = 256 * 1024;

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

/** Identifies a file, even if mysqld reuses its name. */
export function identityOf(descriptor: number): string {
  const { ino, birthtimeMs } = fstatSync(descriptor);
  return `${ino} ${birthtimeMs}`;
}

/** The types of Node.js lack this global. */
declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer };
};

let buffers: { readonly disk: Buffer; readonly cache: Buffer } | undefined;
let queue: Promise<unknown> = Promise.resolve();

/** Only the memory of WebAssembly is aligned to a page in Node.js. */
const allocate = (): NonNullable<typeof buffers> => ({
  disk: Buffer.from(new WebAssembly.Memory({ initial: CHUNK_BYTES / 65_536 }).buffer),
  cache: Buffer.alloc(CHUNK_BYTES),
});

async function compare(path: string, from: number, to: number): Promise<void> {
  const { disk, cache } = (buffers ??= allocate());
  await using cached = await open(path, 'r');
  await using direct = await open(path, constants.O_RDONLY | constants.O_DIRECT);
  for (let at = from - (from % ALIGNMENT); at < to; at += CHUNK_BYTES) {
    const { bytesRead } = await cached.read(cache, 0, Math.min(CHUNK_BYTES, to - at), at);
    const stored = await direct.read(disk, 0, Math.ceil(bytesRead / ALIGNMENT) * ALIGNMENT, at);
    if (stored.bytesRead < bytesRead || disk.compare(cache, 0, bytesRead, 0, bytesRead) !== 0)
      throw new Error(`the disk lacks a write after byte ${at}`);
  }
}

/**
 * Checks that a synced range of a file is on the disk. A write that has failed stays in the page
 * cache, and Linux does not report it to a new descriptor once any process has seen the error.
 * @throws Error if the disk differs from the page cache, or cannot be read
 */
export async function readBack(path: string, from: number, to: number): Promise<void> {
  if (from >= to) return;
  // Comparisons share the buffers, so they run one at a time.
  const compared = queue.then(() => compare(path, from, to));
  queue = compared.catch(() => undefined);
  try {
    await compared;
  } catch (error) {
    // A purged file needs no check, and a file system without direct I/O allows none.
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'EINVAL') throw error;
  }
}
