import { isPlain, type AnalyzedProgram } from './programs.ts';
import type { Statement } from './statement.ts';

/** The OK packet of a statement's first execution. */
export interface Outcome {
  readonly insertId: bigint;
  readonly affectedRows: bigint;
  readonly warnings: number;
  /** The info string, such as `Records: 2  Duplicates: 0  Warnings: 0`. Empty for a single row. */
  readonly info: string;
}

/** Whether the replay's response would differ if the forced ID collided with an existing row. */
function showsCollision({ insertion, setsLastInsertId }: Statement, outcome: Outcome): boolean {
  const { affectedRows, warnings, info } = outcome;
  if (insertion === undefined) return false;
  switch (insertion.onDuplicate) {
    case 'error':
      return true;
    case 'ignore':
      return warnings === 0;
    case 'update':
      // With CLIENT_FOUND_ROWS, an unchanged row counts like a new one. Only the ID or the number
      // of duplicates tells them apart, and LAST_INSERT_ID(expr) or a query hides these.
      if (setsLastInsertId === true) return false;
      if (info === '') return affectedRows === 1n;
      return !insertion.hasQuery && info.startsWith(`Records: ${affectedRows}  Duplicates: 0 `);
    case 'replace':
      // Replacing an identical row reports the same row count as an insert, which hides the
      // collision.
      break;
  }
  return false;
}

/**
 * Whether the statement's own table is the first to generate an AUTO_INCREMENT value. `SET
 * insert_id` applies to whichever table is first.
 */
function isFirstToGenerate(statement: Statement, named: readonly AnalyzedProgram[]): boolean {
  // Ignore UPDATE and DELETE triggers, which an insert runs only on a duplicate key.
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
 * Whether a replay may force the statement's first AUTO_INCREMENT value. An equal response proves
 * an equal effect only if no other table can take the value, and a collision changes the response.
 * Any other statement must generate the same value by itself.
 * @param named the stored programs that the statement may run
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

/** Whether a statement writes nothing and, below SERIALIZABLE, locks no row. */
export const onlyReads = (statement: Statement, named: readonly AnalyzedProgram[]): boolean =>
  (statement.kind === 'read' || statement.kind === 'begin') &&
  statement.hasLockingClause !== true &&
  named.every(({ kind }) => kind === 'trigger');
