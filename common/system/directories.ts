import { mkdirSync, statfsSync } from 'node:fs';

/** Free space on the disk where a directory is, in bytes. */
export function freeBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

/**
 * Makes the directory for a command's results, before the command begins.
 * @throws Refusal with the directory and the remedy
 */
export function makeOutDir(
  directory: string,
  Refusal: new (message: string, options: ErrorOptions) => Error,
): void {
  try {
    mkdirSync(directory, { recursive: true });
  } catch (cause) {
    throw new Refusal(
      `Cannot create the --out directory ${directory}: ${(cause as Error).message}. Choose ` +
        'another directory.',
      { cause },
    );
  }
}

/** Free space in bytes that a start needs: the first one makes the files of three members. */
export const LEAST_FREE_BYTES = { first: 1_500_000_000, later: 300_000_000 } as const;
