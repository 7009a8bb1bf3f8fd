import { some } from './blockers.ts';
import type { Sample } from './sample.ts';
import { counted, statementKind } from './text.ts';
import { tablesWrittenBy } from './waits.ts';

/** A transaction that a replica has been applying for a second or more. */
export interface Applying {
  readonly gtid: string;
  readonly seconds: number;
  /** The leading keywords of DDL; null for row changes. */
  readonly statement: string | null;
  readonly tables: readonly string[];
  /** Rows changed so far. */
  readonly rows: number;
  /** MySQL's estimate of how much of an ALTER TABLE is done, in percent; null when it has none. */
  readonly percent: number | null;
  /** A human-readable summary of the other fields. */
  readonly text: string;
}

/** Returns the long-running transaction that a member is applying, if any. Has no side effects. */
export function applyingIn(sample: Sample): Applying | null {
  const [worker] = sample.workers;
  if (worker === undefined || worker.seconds < 1) return null;
  const { gtid, session } = worker;
  const seconds = Math.floor(worker.seconds);
  const statement = statementKind(sample.sessions.find(({ id }) => id === session)?.sql ?? null);
  const tables = tablesWrittenBy(session, sample);
  // Report no row count for DDL: it changes a few rows of the data dictionary, which says nothing
  // about its progress.
  const rows =
    statement !== null
      ? 0
      : (sample.transactions.find((one) => one.session === session)?.rowsModified ?? 0);
  const percent = worker.progress === null ? null : Math.min(99, Math.floor(worker.progress * 100));
  const what = [
    `${statement ?? 'row changes'}${tables.length === 0 ? '' : ` on ${some(tables)}`}`,
    ...(statement === null ? [`${counted(rows, 'row')} so far`] : []),
    ...(percent === null ? [] : [`about ${percent}% done`]),
  ];
  const text = `has been applying ${gtid} for ${seconds} s (${what.join(', ')})`;
  return { gtid, seconds, statement, tables, rows, percent, text };
}
