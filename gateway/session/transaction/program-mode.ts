import type { Dependencies } from '../../catalog/dependent-tables.ts';
import { VALUE_MODE, valueModesIn } from '../../decide/schema/unlogged-variables.ts';
import { programsOf, writesAnyOf, type Scope } from '../../decide/statements/writes.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { signal, type Command } from '../commands/command.ts';

const REFUSAL = signal(
  ERRNO.notSupported,
  '42000',
  "Replicas would use the session's sql_mode for a stored program that has another one. Give both the same sql_mode",
);

/**
 * Refuses a write through a stored program whose own `sql_mode` gives an expression other values
 * than the session's, which is the one that the replicas may get.
 * @param unlogged the session's values, as in `Settings.unlogged`
 */
export function refusalForProgramMode(
  scope: Scope,
  unlogged: ReadonlyMap<string, string>,
  dependencies: Dependencies | undefined,
): Command | undefined {
  if (dependencies === undefined || dependencies.byMode.size === 0) return undefined;
  const own = unlogged.get(VALUE_MODE) ?? dependencies.globals[VALUE_MODE];
  const programs = programsOf(scope);
  const differs = programs.some(({ mode }) => mode !== undefined && valueModesIn(mode) !== own);
  return differs && writesAnyOf(dependencies.byMode, 'written', scope, programs)
    ? REFUSAL
    : undefined;
}
