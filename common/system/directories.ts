import { mkdirSync, statfsSync } from 'node:fs';

/** Returns the free space on a directory's file system, in bytes. */
export function freeBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

/**
 * Creates a command's `--out` directory before the command starts its work.
 * @throws Refusal that names the directory and the remedy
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

/** The free disk space required to start. The first start also creates three members' data. */
export const LEAST_FREE_BYTES = { first: 1_500_000_000, later: 300_000_000 } as const;
