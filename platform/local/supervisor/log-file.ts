import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { dirname } from 'node:path';

/** The size above which a log is rotated. One rotated file is kept. */
export const LOG_LIMIT_BYTES = 10 * 1024 * 1024;

/**
 * Opens a process's log file in append mode. The caller must close the file. Processes write
 * directly to the file instead of a pipe to the supervisor. With a pipe, they would block if the
 * supervisor froze, and die if the supervisor was killed.
 */
export function openLog(path: string): number {
  // Someone may have deleted the logs to free disk space.
  if (!existsSync(dirname(path))) mkdirSync(dirname(path), { mode: 0o750 });
  return openSync(path, 'a', 0o640);
}

/** The path of a log's rotated file. */
export const olderPart = (path: string): string => `${path}.1`;

/**
 * Rotates a log file that is too large. The file is copied and then truncated, because the logging
 * process keeps it open. A line that is written between those two steps is lost.
 * @returns whether the log was rotated
 */
export function rotateLog(path: string, limitBytes: number = LOG_LIMIT_BYTES): boolean {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size <= limitBytes) return false;
  copyFileSync(path, olderPart(path));
  truncateSync(path);
  return true;
}

/**
 * Appends a line to the supervisor's own log. On a full disk, the line is dropped without an error.
 * @param at Unix time in milliseconds
 */
export function appendLine(path: string, text: string, at: number): void {
  try {
    appendFileSync(path, `${new Date(at).toISOString()} ${text}\n`);
  } catch {
    // A failed write is ignored, because `holdfast status` still shows the event from memory.
  }
}
