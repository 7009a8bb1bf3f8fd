import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import { NOT_CAUGHT_UP } from '../../data/migrate/errors.ts';
import type { MigrationStatus } from '../../data/migrate/state.ts';
import { statusText } from './watch.ts';

type ReadStatus = () => Promise<MigrationStatus | null | undefined>;

/** A blocked follower can report only its lag during each retry, so one poll is not enough. */
const POLLS = 4;
const POLL_MS = 500;

async function causeOf(read: ReadStatus): Promise<string> {
  for (let poll = 1; ; poll += 1) {
    const status = await read().catch(() => undefined);
    if (status === undefined) return 'Check npx holdfast migrate status.';
    const text = `Migration: ${statusText(status)}`;
    if (status === null || (status.waiting ?? status.broken) !== null) return text;
    if (poll === POLLS) return `${text}. Retry when there are fewer writes.`;
    await sleep(POLL_MS);
  }
}

/** Rethrows a step's error. If the follower has not caught up, adds what its status knows. */
export async function rethrowWithStatus(error: unknown, read: ReadStatus): Promise<never> {
  if (!(error instanceof Problem) || !error.message.includes(NOT_CAUGHT_UP)) throw error;
  throw new Problem(`${error.message}\n${await causeOf(read)}`, { code: error.code, cause: error });
}
