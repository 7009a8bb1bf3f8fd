import { readFileSync } from 'node:fs';

/** Less I/O than this can be a stuck process that only logs. Keep it equal in mysql.sh. */
const LEAST_BYTES = 65_536;

/** The bytes that a process has read from and written to files. 0 if that is unknown. */
export function ioBytesOf(pid: number): number {
  try {
    const counters = readFileSync(`/proc/${pid}/io`, 'utf8').matchAll(/^[rw]char: (\d+)/gm);
    return counters.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  } catch {
    // The process has ended, or the system has no such counters.
    return 0;
  }
}

/** Returns a function that tells whether a process has done file I/O since the previous call. */
export function watchIo(pid: number): () => boolean {
  let last = ioBytesOf(pid);
  return () => {
    const before = last;
    last = ioBytesOf(pid);
    return last - before >= LEAST_BYTES;
  };
}
