import { setTimeout as sleep } from 'node:timers/promises';
import { NotRunningError, Problem } from '../../common/errors/problem.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { describeMigration } from '../../data/migrate/describe.ts';
import { Broken } from '../../data/migrate/errors.ts';
import type { MigrationStatus } from '../../data/migrate/state.ts';
import type { Target } from './target.ts';

const POLL_MS = 500;
/** A lag below this counts as caught up. Under constant writes, the lag never reaches 0. */
const CAUGHT_UP_SECONDS = 2;
/**
 * How long a reported failure is ignored after `migrate start` is rerun, because the status may
 * still show the previous attempt's failure.
 */
const STALE_MS = 5000;

export function statusText(status: MigrationStatus | null): string {
  const { summary, problem } = describeMigration(status);
  return problem === undefined ? summary : `${summary}. ${problem}`;
}

function isCaughtUp({ phase, wayBack, waiting, lagSeconds }: MigrationStatus): boolean {
  if (phase === 'promoted' && !wayBack) return true;
  return phase !== 'copying' && waiting === null && (lagSeconds ?? Infinity) < CAUGHT_UP_SECONDS;
}

/**
 * Reads the migration's status.
 * @returns the status, or a string that explains why the status is unavailable, or undefined if the
 * migration has ended
 */
async function poll({ stack, assignment }: Target): Promise<MigrationStatus | string | undefined> {
  try {
    const [migration, current] = await Promise.all([stack.migration(), assignment()]);
    if (current === undefined) return undefined;
    return migration?.id === current.id ? migration : 'waiting for the follower';
  } catch (cause) {
    const { message } = cause as Error;
    if (!(cause instanceof NotRunningError)) return `waiting for the status: ${message}`;
    throw new NotRunningError(`${message}\nThe migration continues whenever holdfast runs.`, {
      cause,
    });
  }
}

/**
 * Waits until the copy has caught up, and prints progress.
 * @param isReady a further condition to wait for
 * @throws Problem when the migration fails or is canceled
 */
export async function untilCaughtUp(
  target: Target,
  isReady: (status: MigrationStatus) => boolean = ({ recopying }) => !recopying,
): Promise<MigrationStatus> {
  const { busy } = plainProgress(target.show);
  for (const startedAt = performance.now(); ; await sleep(POLL_MS)) {
    const status = await poll(target);
    if (status === undefined) throw new Problem('Another command has ended the migration.');
    if (typeof status === 'string') busy('Migration', status);
    else if (status.broken !== null) {
      if (performance.now() - startedAt > STALE_MS) throw new Broken(statusText(status));
    } else if (isReady(status) && isCaughtUp(status)) return status;
    else busy('Migration', statusText(status));
  }
}
