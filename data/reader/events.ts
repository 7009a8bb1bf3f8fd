import type { SourceEvent } from '../../common/history/classify.ts';

/** The stable codes of a reader's events, with their meanings. */
export const READER_EVENTS = {
  READER_STARTING: 'A reader is starting, or waits for a primary before it serves.',
  READER_SEEDING: 'A reader is about to clone a replica.',
  READER_SEED_FAILED: 'The clone failed. It is retried with exponential backoff.',
  READER_SERVING: 'A reader serves clients, and replicates.',
  READER_STALE: 'A reader serves clients, but does not replicate. The text gives the cause.',
  READER_DOWN: "A reader's mysqld has exited, or does not respond. It is restarted if necessary.",
  READER_RESEED: 'A reader has stopped serving, and needs a re-seed. The text gives the cause.',
  READER_DIVERGED: 'A reader has transactions that the primary lacks, and refuses clients.',
} as const;

export type ReaderEventCode = keyof typeof READER_EVENTS;

const ROUTINE: readonly ReaderEventCode[] = ['READER_STARTING', 'READER_SEEDING', 'READER_SERVING'];
/** More than a reader can have between two polls of the history. */
const KEPT = 20;

/** Adds an event for a reader's state, unless the last one has the same code. */
export function withEvent(
  events: readonly SourceEvent[],
  code: ReaderEventCode,
  text: string,
): readonly SourceEvent[] {
  if (events.at(-1)?.code === code) return events;
  const at = new Date().toISOString();
  const level = !ROUTINE.includes(code) && ({ isWarning: true } as const);
  return [...events, { at, code, text, ...level }].slice(-KEPT);
}
