import type { Statement } from '../../decide/statement.ts';
import type { Response } from '../../protocol/response.ts';

/**
 * The table locks and SQL prepared statements of a session, which only the statements' text
 * reveals.
 */
export interface Handles {
  readonly hasLockedTables: boolean;
  /** The names given to `PREPARE`. */
  readonly prepared: ReadonlySet<string>;
}

export const NO_HANDLES: Handles = { hasLockedTables: false, prepared: new Set() };

export function heldBy({ hasLockedTables, prepared }: Handles): string | undefined {
  if (hasLockedTables) return 'LOCK TABLES';
  return prepared.size > 0 ? 'a statement from PREPARE' : undefined;
}

/**
 * Returns a session's table locks and `PREPARE` names after a query. If the query fails after its
 * first statement, assumes that it acquired all that it names, and released none.
 */
export function handlesAfter(
  before: Handles,
  { locksTables, preparations, names }: Statement,
  { error, results }: Response,
): Handles {
  const hasFailed = error !== undefined;
  if ((locksTables ?? preparations) === undefined || (hasFailed && results === 0)) return before;
  const prepared = new Set(before.prepared);
  for (const [name, isOpen] of preparations ?? [])
    if (isOpen || hasFailed) prepared.add(name);
    else prepared.delete(name);
  const mayHaveLocked = locksTables !== undefined && (names.has('lock') || names.has('export'));
  const { hasLockedTables } = before;
  return {
    hasLockedTables: hasFailed
      ? hasLockedTables || mayHaveLocked
      : (locksTables ?? hasLockedTables),
    prepared,
  };
}
