import {
  tablesOf,
  type Access,
  type DependentTable,
  type TablesByName,
} from '../schema/accesses.ts';
import type { AnalyzedProgram, Catalog } from '../schema/programs.ts';
import { onlyDefines, schemasOf, type HiddenSql } from './hidden-sql.ts';
import { runsHiddenSql, type Statement } from './statement.ts';
import { CHANGE_VERBS, WRITE_VERBS } from './targets.ts';

/** Dynamic SQL may have each kind of target only if it has one of these words. */
const KEYWORDS = {
  written: WRITE_VERBS,
  changed: CHANGE_VERBS,
  updated: new Set(['update']),
  upserted: new Set(['replace', 'duplicate']),
};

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
  return runs && texts.length > 0 ? { names, texts, isComputed } : undefined;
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

/** Lists the tables that an access may name, also through views. */
function tablesBehind<Table extends DependentTable>(
  tables: TablesByName<Table>,
  catalog: Catalog,
  access: Pick<Access, 'names' | 'schemas' | 'isComputed'>,
): readonly Table[] {
  if (access.names.size === 0) return [];
  const views = access.schemas
    .flatMap((one) => catalog.reachedBy(access.names, one, false))
    .filter(({ kind }) => kind === 'view')
    .map((view) => ({ names: view.names, schemas: [view.schema] }));
  return [access, ...views].flatMap((one) => tablesOf(one, tables));
}

/** Lists the tables that one of the programs may have as a target. */
export const targetsOfPrograms = <Table extends DependentTable>(
  tables: TablesByName<Table>,
  how: keyof typeof KEYWORDS,
  catalog: Catalog,
  programs: readonly AnalyzedProgram[],
): readonly Table[] =>
  programs.flatMap(({ targets, schema }) =>
    tablesBehind(tables, catalog, { names: targets[how], schemas: [schema] }),
  );

/** Lists the tables that a statement, its dynamic SQL or one of the programs may have as a target. */
export function targetsAmong<Table extends DependentTable>(
  tables: TablesByName<Table>,
  how: keyof typeof KEYWORDS,
  { statement, schema, catalog }: Scope,
  programs: readonly AnalyzedProgram[],
): readonly Table[] {
  const { targets, dynamic } = statement;
  const own = schemasOf(statement, schema.toString());
  const all = [...own, ...programs.map((one) => one.schema)];
  return [
    ...(targets ? tablesBehind(tables, catalog, { names: targets[how], schemas: own }) : []),
    ...targetsOfPrograms(tables, how, catalog, programs),
    ...(dynamic?.names.isDisjointFrom(KEYWORDS[how]) === false
      ? tablesBehind(tables, catalog, { ...dynamic, schemas: all })
      : []),
  ];
}

/** Whether one of the tables is among the {@link targetsAmong}. */
export const writesAnyOf = (
  tables: TablesByName,
  how: keyof typeof KEYWORDS,
  scope: Scope,
  programs: readonly AnalyzedProgram[],
): boolean => targetsAmong(tables, how, scope, programs).length > 0;
