import { DATABASE, EPOCH_TABLE, OPERATOR_DATABASE } from '../names.ts';

/*
 * Release 0.1.0 kept the epoch row in the service's database, where the service could write it. The
 * first promotion after the upgrade moves the row to the operator's database. No client is admitted
 * before that promotion, so only the operator needs to know the old table.
 *
 * The move is one atomic RENAME, so each member always has exactly one epoch row. The operator polls
 * the new name first, and the old name second. The old name becomes a view, so that a poll finds the
 * row even if the RENAME falls between its two queries. The view runs with the invoker's privileges,
 * so the service cannot write the row under either name.
 *
 * The replica's acknowledgment of the new epoch row also covers the move. If the promotion fails,
 * another member still has the old table, and the next promotion starts over. Transactions that only
 * the failed member has are errant, as usual.
 */

export const OLD_EPOCH_TABLE = `${DATABASE}.epoch`;

const NEXT_VIEW = `${DATABASE}.epoch_next`;
const EMPTY_TABLE = `${OPERATOR_DATABASE}.epoch_empty`;

/** The statements that move the row. The current table must exist, and is replaced. */
export const MOVE_EPOCH_ROW: readonly string[] = [
  `CREATE OR REPLACE SQL SECURITY INVOKER VIEW ${NEXT_VIEW} AS SELECT * FROM ${EPOCH_TABLE}`,
  `DROP TABLE IF EXISTS ${EMPTY_TABLE}`,
  `RENAME TABLE ${EPOCH_TABLE} TO ${EMPTY_TABLE}, ${OLD_EPOCH_TABLE} TO ${EPOCH_TABLE},
    ${NEXT_VIEW} TO ${OLD_EPOCH_TABLE}`,
  `DROP TABLE ${EMPTY_TABLE}`,
];
