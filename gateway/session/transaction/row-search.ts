import { programsOf, writesAnyOf, type Scope } from '../../decide/writes.ts';
import type { Dependencies } from '../../dependent-tables.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { signal, type Command } from '../commands/command.ts';

const REFUSAL = signal(
  ERRNO.notSupported,
  '42000',
  'Replicas could not find the rows, due to a SPATIAL index or a column that depends on time_zone. Add a primary key to the table',
);

const CRASH = signal(
  ERRNO.notSupported,
  '42000',
  'Updating a table that has a FULLTEXT index and no primary key can crash the replicas. Add a primary key to the table',
);

/** Refuses an update or a delete that would stop the replicas' appliers. */
export function refusalForSearch(
  scope: Scope,
  dependencies: Dependencies | undefined,
): Command | undefined {
  if (dependencies === undefined) return undefined;
  const { appendOnly, keylessFulltext } = dependencies;
  if (appendOnly.size + keylessFulltext.size === 0) return undefined;
  const programs = programsOf(scope);
  if (writesAnyOf(appendOnly, 'changed', scope, programs)) return REFUSAL;
  return writesAnyOf(keylessFulltext, 'updated', scope, programs) ? CRASH : undefined;
}
