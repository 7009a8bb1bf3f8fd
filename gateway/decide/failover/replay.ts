import { isPlain, type AnalyzedProgram } from '../schema/programs.ts';
import type { Statement } from '../statements/statement.ts';

/** The OK packet of a statement's first execution. */
export interface Outcome {
  readonly insertId: bigint;
  readonly affectedRows: bigint;
  readonly warnings: number;
  /**
   * The info string, such as `Records: 2  Duplicates: 0  Warnings: 0`. Empty for a single-row
   * INSERT.
   */
  readonly info: string;
}

/**
 * Whether an ID collision would be visible in the response to a replayed insert. The replay reuses
 * the original AUTO_INCREMENT ID through `SET insert_id`, and another row may have that ID by then.
 */
function showsCollision({ insertion, setsLastInsertId }: Statement, outcome: Outcome): boolean {
  const { affectedRows, warnings, info } = outcome;
  if (insertion === undefined) return false;
  switch (insertion.onDuplicate) {
    case 'error':
      return true;
    case 'ignore':
      return warnings === 0;
    case 'update':
      // The affected row count may hide a collision: with CLIENT_FOUND_ROWS, both an insert and an
      // unchanged duplicate count as one row. The collision then shows only in the response's
      // insert ID or `Duplicates` count. The ID is unusable if the statement calls
      // LAST_INSERT_ID(expr), and `Duplicates` is unusable for INSERT … SELECT.
      if (setsLastInsertId === true) return false;
      if (info === '') return affectedRows === 1n;
      return !insertion.hasQuery && info.startsWith(`Records: ${affectedRows}  Duplicates: 0 `);
    case 'replace':
      // A REPLACE that overwrites an identical row reports the same row count as an insert, so the
      // response would not reveal an ID collision.
      break;
  }
  return false;
}

/**
 * Whether the first AUTO_INCREMENT value is generated for the table that the statement inserts
 * into, and not by an insert in a trigger or function. `SET insert_id` affects only that first
 * value.
 */
function isFirstToGenerate(statement: Statement, named: readonly AnalyzedProgram[]): boolean {
  // Ignore UPDATE and DELETE triggers, because an insert fires them only if it hits a duplicate
  // key.
  const programs = named.filter(({ timing }) => timing?.endsWith('INSERT') ?? true);
  const earlier = programs.filter(({ timing }) => timing !== 'AFTER INSERT');
  const isGenerated = (autoColumn: string): boolean => {
    const column = autoColumn.slice(autoColumn.indexOf(' ') + 1).toLowerCase();
    const { firstColumn, beginsWithDefault = false } = statement.insertion ?? {};
    if (!isPlain(column) || earlier.some(({ names }) => names.has(column))) return false;
    if (firstColumn === undefined) return beginsWithDefault && autoColumn.startsWith('1 ');
    return firstColumn === column ? beginsWithDefault : !statement.names.has(column);
  };
  return programs
    .filter(({ effects }) => effects.has('inserts'))
    .every(({ timing, autoColumn }) => timing === 'AFTER INSERT' && isGenerated(autoColumn ?? ''));
}

/**
 * Whether the gateway is allowed to give a replayed statement its original AUTO_INCREMENT value
 * through `SET insert_id`. The gateway verifies a replay only by comparing responses, so it must
 * rule out errors that a response would not show:
 * - The value must not go to another table, for example through a trigger.
 * - A collision with an existing row must change the response.
 *
 * If the result is false, the replay succeeds only if MySQL generates the same value again.
 * @param named the stored programs that the statement might run
 */
export const mayForceId = (
  statement: Statement,
  outcome: Outcome,
  named: readonly AnalyzedProgram[],
): boolean =>
  outcome.insertId > 0n &&
  // Exclude negative IDs, which MySQL reports as huge unsigned values.
  outcome.insertId < 2n ** 63n &&
  showsCollision(statement, outcome) &&
  isFirstToGenerate(statement, named);

/**
 * Whether a statement writes nothing and locks no rows, assuming an isolation level below
 * SERIALIZABLE.
 */
export const onlyReads = (statement: Statement, named: readonly AnalyzedProgram[]): boolean =>
  (statement.kind === 'read' || statement.kind === 'begin') &&
  statement.hasLockingClause !== true &&
  named.every(({ kind }) => kind === 'trigger');
