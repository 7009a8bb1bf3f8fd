import type { Catalog } from '../../decide/schema/programs.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import type { SessionState } from '../state/state.ts';

/** Whether a statement may lock rows, by itself or through a function that one of its views calls. */
export function mayLock(statement: Statement, state: SessionState, catalog: Catalog): boolean {
  const { kind, reach, callsRoutine, names } = statement;
  if (kind === 'begin') return false;
  if (reach === 'rows' || callsRoutine === true) return true;
  if (reach === 'nothing') return false;
  return (
    state.mayBeSerializable ||
    catalog.reachedBy(names, state.schema.toString(), false).some((one) => one.kind === 'function')
  );
}
