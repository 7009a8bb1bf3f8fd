import { readFileSync, statSync } from 'node:fs';

/* The member's readiness, which charts-ts/scripts/mysql-readiness.sh records every two seconds. */

export const READINESS_PATH = '/readyz';
export const READINESS_VARIABLE = 'READINESS_FILE';

/** Long enough for a slow primary to stay ready. */
const MAX_AGE_MS = 15_000;

/**
 * Returns `ready`, or the reason why the member is not. The file is in memory, and is read
 * synchronously because syncs of a hung disk can occupy the thread pool.
 */
export function readReadiness(file: string): string {
  try {
    const ageMs = Math.abs(Date.now() - statSync(file).mtimeMs);
    if (ageMs > MAX_AGE_MS) return `no response from mysqld for ${Math.round(ageMs / 1000)} s`;
    return readFileSync(file, 'utf8').split('\n', 1)[0] ?? '';
  } catch (error) {
    return `readiness is unknown: ${(error as Error).message}`;
  }
}
