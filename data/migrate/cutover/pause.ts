import { Unavailable } from '../errors.ts';

/** How long writes may be paused before a cutover aborts, unless `--max-pause` is given. */
export const DEFAULT_MAX_PAUSE_MS = 5000;

/**
 * The error for a cutover that has used up its pause.
 * @param waitedFor the step that was in progress
 * @param fenceMs how long ALTER DATABASE … READ ONLY took
 */
export function pauseExceeded(maxPauseMs: number, waitedFor: string, fenceMs: number): Unavailable {
  return new Unavailable(
    `The write pause exceeded ${maxPauseMs / 1000} s while waiting for ${waitedFor}. MySQL took ` +
      `${Math.ceil(fenceMs)} ms to make the databases read-only, including any wait for open transactions. Allow more time with --max-pause SECONDS.`,
  );
}
