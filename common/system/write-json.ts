import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Atomically replaces a private file. The new content survives a power loss. */
export function writeJson(path: string, value: unknown, next = `${path}.next`): void {
  const text = `${JSON.stringify(value, undefined, 2)}\n`;
  writeFileSync(next, text, { mode: 0o600, flush: true });
  renameSync(next, path);
  const directory = openSync(dirname(path), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
