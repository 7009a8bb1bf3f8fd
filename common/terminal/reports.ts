/** Returns the current UTC time for use in file names, such as `20261122-233607`. */
export const stampNow = (): string =>
  new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');

/** Formats a duration, such as `12 ms` or `1.25 s`. */
export const durationText = (ms: number): string =>
  ms < 999.5 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(2)} s`;

/** An error with its causes, in one line. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message} ← ${reasonOf(error.cause)}`;
}

/**
 * Draws a progress bar, such as `[####----]`.
 * @param share the completed fraction, from 0 to 1
 */
export function bar(share: number, width: number): string {
  const full = Math.round(Math.min(Math.max(share, 0), 1) * width);
  return `[${'#'.repeat(full)}${'-'.repeat(width - full)}]`;
}
