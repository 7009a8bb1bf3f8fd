import { once } from 'node:events';
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/*
 * Notices that mysqld is exiting while its sockets are still open: Linux frees a process's memory
 * first. See docs/adr/replication.md.
 */

export const EXIT_PIPE_VARIABLE = 'MYSQLD_EXIT_PIPE';

/** 1 GiB in pages of 4 KiB. A smaller process closes its sockets soon enough. mysql.sh has the same values. */
const LARGE_PAGES = 262_144;
const POLL_MS = { large: 20, small: 1000 } as const;

/** The number of resident pages. It is 0 once the main thread has released the address space. */
function residentPages(statm: number): number {
  const buffer = Buffer.allocUnsafe(64);
  try {
    const length = readSync(statm, buffer, 0, buffer.length, 0);
    return Number(buffer.toString('latin1', 0, length).split(' ')[1]);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return 0;
    throw error;
  }
}

/**
 * Resolves when the mysqld of a data directory begins to exit.
 * @throws Error if it is not running now, or `/proc` does not show it
 */
export async function untilProcessExits(directory: string, signal: AbortSignal): Promise<void> {
  const pid = Number(await readFile(join(directory, 'mysqld.pid'), 'utf8'));
  // The descriptor keeps referring to this process, even if its PID is reused.
  using files = new DisposableStack();
  const statm = files.adopt(openSync(`/proc/${pid}/statm`, 'r'), closeSync);
  let pages = residentPages(statm);
  if (pages === 0) throw new Error('mysqld is not running');
  while (pages !== 0) {
    await sleep(pages < LARGE_PAGES ? POLL_MS.small : POLL_MS.large, undefined, { signal });
    pages = residentPages(statm);
  }
}

function hasWriter(pipe: number): boolean {
  try {
    return readSync(pipe, Buffer.alloc(1)) > 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EAGAIN';
  }
}

/**
 * The same in a pod, whose containers do not share `/proc`. mysql.sh keeps a named pipe open until
 * mysqld begins to exit. The pipe also closes if the whole container is killed, as for lack of memory.
 * @throws Error if the pipe is not open now
 */
export async function untilPipeCloses(path: string, signal: AbortSignal): Promise<void> {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const isOpen = hasWriter(fd);
  const pipe = new Socket({ fd, writable: false });
  try {
    if (!isOpen) throw new Error('mysqld is not running');
    await once(pipe.resume(), 'end', { signal });
  } finally {
    pipe.destroy();
  }
}
