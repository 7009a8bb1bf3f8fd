import type { Dependencies } from '../../catalog/dependent-tables.ts';
import { mayRepeatUpdate } from '../../decide/schema/repeated-updates.ts';
import { programsOf, writesAnyOf, type Scope } from '../../decide/statements/writes.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { signal, type Command } from '../commands/command.ts';

const REFUSAL = signal(
  ERRNO.notSupported,
  '42000',
  'Replicas could miss the rows, due to a SPATIAL index or a column that depends on time_zone. Add a primary key without it',
);

const REPEATED = signal(
  ERRNO.notSupported,
  '42000',
  'Replicas can misapply this in a keyless table with a TEXT, BLOB or JSON column, or a FULLTEXT index. Add a primary key',
);

/** Refuses an update or a delete that the replicas could not apply. */
export function refusalForSearch(
  scope: Scope,
  dependencies: Dependencies | undefined,
): Command | undefined {
  if (dependencies === undefined) return undefined;
  const { appendOnly, fragile } = dependencies;
  if (appendOnly.size + fragile.size === 0) return undefined;
  const programs = programsOf(scope);
  if (writesAnyOf(appendOnly, 'changed', scope, programs)) return REFUSAL;
  return mayRepeatUpdate(fragile, scope, programs) ? REPEATED : undefined;
}
