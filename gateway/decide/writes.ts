import { featuresOf, OF_ROWS, type TablesByName } from './accesses.ts';
import { onlyDefines, schemasOf, type HiddenSql } from './hidden-sql.ts';
import type { AnalyzedProgram, Catalog } from './programs.ts';
import { runsHiddenSql, type Statement } from './statement.ts';
import { CHANGE_VERBS, WRITE_VERBS, type Targets } from './targets.ts';

/** A statement in the place where it runs. */
export interface Scope {
  readonly statement: Statement;
  readonly schema: Buffer;
  readonly catalog: Catalog;
}

export const isEvent = (statement: Statement): boolean =>
  (statement.ifSingle ?? statement).defines === 'event';

/** Whether a statement may write rows that replicas evaluate. An event does so later. */
export const mayWrite = (statement: Statement): boolean =>
  statement.hasDefinition === true
    ? statement.defines !== 'view' && !onlyDefines(statement)
    : statement.targets !== undefined ||
      runsHiddenSql(statement) ||
      (statement.callsRoutine === true && statement.kind !== 'other') ||
      (statement.routines?.length ?? 0) > 0;

/** Returns what a statement's checks need to know of its dynamic SQL, or undefined if it runs none. */
export function dynamicOf(statement: Statement, hidden: HiddenSql): Statement['dynamic'] {
  const { names, isComputed, texts } = hidden;
  const runs = runsHiddenSql(statement) || isEvent(statement);
  return runs && texts.length > 0 ? { names, isComputed } : undefined;
}

/**
 * Lists the stored programs that a statement may run.
 * @param names defaults to all names in the statement and its dynamic SQL
 */
export function programsOf(
  { statement, schema, catalog }: Scope,
  names: ReadonlySet<string> = statement.dynamic?.names.union(statement.names) ?? statement.names,
): readonly AnalyzedProgram[] {
  const firesTriggers = statement.kind !== 'read' || catalog.writesFor(statement, schema);
  return schemasOf(statement, schema.toString()).flatMap((one) =>
    catalog.reachedBy(names, one, firesTriggers),
  );
}

/** Whether a statement, its dynamic SQL or one of the programs may have one of the tables as a target. */
export function writesAnyOf(
  tables: TablesByName,
  how: keyof Targets,
  { statement, schema, catalog }: Scope,
  programs: readonly AnalyzedProgram[],
): boolean {
  const { targets, dynamic } = statement;
  const own = schemasOf(statement, schema.toString());
  const matches = (
    names: ReadonlySet<string>,
    schemas: readonly string[],
    isComputed = false,
  ): boolean => {
    const views = schemas
      .flatMap((one) => catalog.reachedBy(names, one, false))
      .filter(({ kind }) => kind === 'view')
      .map((view) => ({ names: view.names, schemas: [view.schema] }));
    return [{ names, schemas, isComputed }, ...views].some(
      (access) => featuresOf({ ...access, defines: [], evaluates: OF_ROWS }, tables).length > 0,
    );
  };
  if (targets !== undefined && matches(targets[how], own)) return true;
  if (programs.some((one) => matches(one.targets[how], [one.schema]))) return true;
  if (dynamic?.names.isDisjointFrom(how === 'written' ? WRITE_VERBS : CHANGE_VERBS) !== false)
    return false;
  return matches(dynamic.names, [...own, ...programs.map((one) => one.schema)], dynamic.isComputed);
}
