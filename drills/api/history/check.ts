import { parseHistory } from './file-format.ts';
import { checkLinearizable } from './linearizable.ts';
import { operationsIn } from './operations.ts';
import { checkReads } from './reads.ts';
import { checkFinal, rowsWritten } from './rows.ts';
import type { Violation } from './violation.ts';

/** The result of checking a history. */
export interface HistoryVerdict {
  readonly writes: number;
  /** The number of reads checked for staleness, which excludes responses with `X-Freshness`. */
  readonly reads: number;
  readonly rows: number;
  /** The number of rows for which the linearizability search reached its limit. */
  readonly undecided: number;
  readonly wrong: readonly Violation[];
}

/**
 * Checks a complete history, independently of the workload that produced it.
 * @param text JSON lines
 * @throws Error if the history is truncated or malformed
 */
export function checkHistory(text: string): HistoryVerdict {
  const operations = operationsIn(parseHistory(text));
  const rows = rowsWritten(operations);
  const order = checkLinearizable(operations);
  return {
    writes: operations.writes.length,
    reads: operations.reads.filter(({ fresh }) => fresh === null).length,
    rows: rows.size,
    undecided: order.undecided,
    wrong: [
      ...operations.contradictions,
      ...checkFinal(operations, rows),
      ...checkReads(operations, rows),
      ...order.wrong,
    ],
  };
}

/** Summarizes how many writes, reads and rows were checked. */
export const sizeOf = ({ writes, reads, rows, undecided }: HistoryVerdict): string =>
  `${writes} writes and ${reads} reads of ${rows} rows were checked` +
  `${undecided === 0 ? '' : `; the linearizability check reached its search limit for ${undecided} rows`}.`;
