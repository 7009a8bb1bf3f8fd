import type { RunningStack } from '../../platform/running-stack.ts';

/** The durable history and the sessions of an installation, for all shards. */
export type Records = Pick<RunningStack, 'events' | 'sessions'>;

/** For this long after a read has ended, its result or error serves all viewers. */
const FRESH_MS = 2000;

function shared<T>(read: () => Promise<T>): () => Promise<T> {
  let current: Promise<T> | undefined;
  const expire = (): void => {
    setTimeout(() => {
      current = undefined;
    }, FRESH_MS).unref();
  };
  return () => (current ??= read().finally(expire));
}

/** Reads only on request, and no more often for many viewers than for one. */
export const sharedRecords = (records: Records): Records => ({
  events: shared(() => records.events({})),
  sessions: shared(() => records.sessions()),
});
