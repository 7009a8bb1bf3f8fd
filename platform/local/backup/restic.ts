import { setTimeout as sleep } from 'node:timers/promises';
import { CACHE_DIR } from '../../../common/paths.ts';
import { findRestic } from '../programs/programs.ts';
import type { ProcessSpec } from '../supervisor/spec.ts';

/** The delay before another attempt to find or download restic. */
const AGAIN_MS = 60_000;

/**
 * Makes the backup process find or download restic before it starts. The stack does not wait for
 * that, and the status shows a failure.
 */
export function withRestic(spec: ProcessSpec): ProcessSpec {
  const recovery = {
    problem: undefined as string | undefined,
    starting: () => void (recovery.problem = undefined),
    mustStop: () => Promise.resolve(false),
    everyMs: AGAIN_MS,
    async failed({ error }: { readonly error?: string }, signal: AbortSignal) {
      if (error === undefined) return [];
      recovery.problem = `cannot start: ${error}`;
      await sleep(AGAIN_MS, undefined, { signal });
      return [];
    },
  };
  return {
    ...spec,
    recovery,
    async launch(signal) {
      const report = (): void => void (recovery.problem = 'is waiting for the download of restic');
      await findRestic({ cacheDir: CACHE_DIR, report, signal });
      recovery.problem = undefined;
      return await spec.launch(signal);
    },
  };
}
