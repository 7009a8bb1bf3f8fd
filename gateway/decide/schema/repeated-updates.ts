import { withSpaces } from '../statements/hidden-sql.ts';
import type { Statement } from '../statements/statement.ts';
import type { Targets } from '../statements/targets.ts';
import { targetsAmong, targetsOfPrograms, type Scope } from '../statements/writes.ts';
import type { DependentTable, TablesByName } from './accesses.ts';
import { effectsOf } from './effects.ts';
import { keyOf, type AnalyzedProgram } from './programs.ts';

/*
 * In a table without a key, an applier looks up each row that it has updated among the remaining
 * changes of the event, and applies a match at once, without reading the row again (MySQL 9.7.4).
 * That second change is lost if it concerns a column that is stored as a BLOB, and crashes mysqld if
 * the table has a FULLTEXT index. It takes an UPDATE that would change its own result again, an
 * upsert of several rows, or a function or trigger, which one statement can run several times.
 */

/** The types that MySQL stores as a BLOB. */
export const BLOB_TYPES: ReadonlySet<string> = new Set([
  ...['', 'tiny', 'medium', 'long'].flatMap((size) => [`${size}text`, `${size}blob`]),
  ...['point', 'linestring', 'polygon'].flatMap((shape) => [shape, `multi${shape}`]),
  'geometry',
  'geomcollection',
  'geometrycollection',
  'json',
  'vector',
]);

/** A keyless table in which an applier must not change a row twice. */
export interface FragileTable extends DependentTable {
  /** The keys of the columns whose second change does harm. */
  readonly columns: ReadonlySet<string> | 'all';
  /** The keys of the generated columns. */
  readonly generated: ReadonlySet<string>;
  /** Without a unique index, an upsert only inserts. */
  readonly hasUnique: boolean;
}

interface Sql {
  readonly names: ReadonlySet<string>;
  readonly targets?: Targets | undefined;
}

/** Whether DDL with these names may create a fragile table. */
export const mayAddFragile = (names: ReadonlySet<string>): boolean =>
  names.has('table') &&
  (names.has('create') || names.has('alter')) &&
  (names.has('primary')
    ? names.has('drop')
    : names.has('select') || !names.isDisjointFrom(BLOB_TYPES)) &&
  !names.has('temporary');

function dynamicSqlOf({ dynamic }: Statement): readonly Sql[] {
  if (dynamic === undefined) return [];
  const { names, texts, isComputed } = dynamic;
  return isComputed ? [{ names }] : texts.map((text) => effectsOf(withSpaces(text)));
}

/** Lists the programs that run inside a statement, whose changes can share one event of the log. */
function nestedIn(
  { catalog }: Scope,
  programs: readonly AnalyzedProgram[],
): readonly AnalyzedProgram[] {
  return programs
    .filter(({ kind }) => kind === 'function' || kind === 'trigger')
    .flatMap((one) => [one, ...catalog.reachedBy(one.names, one.schema)]);
}

/** The names among which are the columns that a statement may change twice in the table. */
function recomputedIn(
  table: FragileTable,
  statement: Statement,
  programs: readonly AnalyzedProgram[],
  nested: readonly Sql[],
): readonly string[] {
  const keysOf = (wanted: AnalyzedProgram['kind']): ReadonlySet<string> =>
    new Set(programs.filter(({ kind }) => kind === wanted).map(({ handle }) => keyOf(handle)));
  const [views, opaque] = [keysOf('view'), keysOf('function').union(table.generated)];
  const writes: readonly Sql[] = [
    ...[statement, ...programs].filter(({ targets }) => targets !== undefined),
    ...dynamicSqlOf(statement),
  ];
  const own = writes.flatMap((sql) => {
    const { names, targets } = sql;
    if (targets === undefined) return [...names];
    const updated = new Set(targets.updated.values().map(keyOf));
    // A view may hide a join, or an expression that reads the assigned column.
    const isThroughView = !updated.isDisjointFrom(views);
    if (!isThroughView && !updated.has(keyOf(table.name))) return [];
    if (names.values().some((name) => opaque.has(keyOf(name)))) return [...names];
    return [...(isThroughView || nested.includes(sql) ? targets.assigned : targets.recomputed)];
  });
  // A trigger may assign any column that it names, and a view may give one another name.
  const indirect = programs.filter(
    ({ kind, timing, names }) =>
      (timing === 'BEFORE UPDATE' && names.has('set')) || (kind === 'view' && own.length > 0),
  );
  return [...own, ...indirect.flatMap(({ names }) => [...names])];
}

/** Whether an applier may change a row of one of the tables twice for this statement, and harm it. */
export function mayRepeatUpdate(
  tables: TablesByName<FragileTable>,
  scope: Scope,
  programs: readonly AnalyzedProgram[],
): boolean {
  const nested = nestedIn(scope, programs);
  const upserting = nested.filter(({ names }) => names.has('replace') || names.has('duplicate'));
  const upserted = [
    ...targetsAmong(tables, 'upserted', scope, programs),
    ...targetsOfPrograms(tables, 'changed', scope.catalog, upserting),
  ];
  const isRecomputed = (table: FragileTable): boolean =>
    recomputedIn(table, scope.statement, programs, nested).some(
      (name) => table.columns === 'all' || table.columns.has(keyOf(name)),
    );
  return (
    upserted.some(({ hasUnique }) => hasUnique) ||
    targetsAmong(tables, 'updated', scope, programs).some(isRecomputed)
  );
}
