import type { Counter } from './database.ts';

/**
 * The ID of the `counter` row that autocommit statements increment. Transactions use the other
 * rows.
 */
export const SHARED_COUNTER = 0;

/** Counts of commits, aborts and other outcomes over all of a drill's SQL clients. */
export class Tally {
  commits = 0;
  /** Transactions that were aborted with error 1213. */
  aborts = 0;
  /** The number of sessions that were closed because the drill made their gateway unresponsive. */
  closed = 0;
  slowestStatementMs = 0;
  /** Increments of the shared counter, by outcome. */
  readonly increments = { acknowledged: 0, unknown: 0 };

  /** Finds partial transactions, lost updates and repeated statements. */
  violationsIn(counters: readonly Counter[]): readonly string[] {
    const { acknowledged, unknown } = this.increments;
    return counters.flatMap(({ id, value, entries }) => {
      if (id !== SHARED_COUNTER)
        return value === entries
          ? []
          : `Counter ${id} is ${value} after ${entries} transactions: an update was lost, or a transaction committed in part.`;
      return value >= acknowledged && value <= acknowledged + unknown
        ? []
        : `Counter ${id} is ${value} after ${acknowledged} acknowledged increments, and ${unknown} with an unknown outcome.`;
    });
  }
}
