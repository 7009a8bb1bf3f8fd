import type { Statement } from '../../decide/statements/statement.ts';
import type { Response } from '../../protocol/response.ts';

/**
 * A session's table locks and `PREPARE` statements. The gateway can track these only by parsing the
 * SQL text.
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
 * Returns whether a session holds table locks after a query, and the names of the session's
 * `PREPARE` statements. If a multi-statement query fails partway, this function assumes that every
 * lock and `PREPARE` in the query took effect, and that none was released.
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
