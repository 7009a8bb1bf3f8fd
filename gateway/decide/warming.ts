import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import type { AnalyzedProgram, Catalog } from './schema/programs.ts';
import { setOf } from './statements/built-ins.ts';
import { Shapes } from './statements/shapes.ts';
import type { Statement } from './statements/statement.ts';

/** Names that write a file, only take time, or refer to the server's own tables and functions. */
const EXCLUDED = setOf(
  'into sleep benchmark information_schema performance_schema sys mysql holdfast_operator',
);
/** These optimizer hints could override the limits of the repeating session. */
const HINTS = /max_execution_time|set_var|resource_group/i;

const shapes = new Shapes();
const views = new WeakMap<AnalyzedProgram, boolean>();

/** Whether the text is one query of tables, without a locking clause, variable or unknown function. */
const isPlainQuery = (statement: Statement): boolean =>
  statement.kind === 'read' &&
  statement.isQuery === true &&
  statement.reach === 'tables' &&
  statement.callsRoutine === false &&
  statement.leavesState === false &&
  statement.variables?.size === 0 &&
  statement.pin === undefined &&
  statement.dependsOnVersion !== true &&
  statement.names.isDisjointFrom(EXCLUDED);

function isPlainView(view: AnalyzedProgram): boolean {
  const { body, effects } = view;
  const isPlain =
    views.get(view) ??
    (!effects.has('leavesState') &&
      !HINTS.test(body) &&
      isPlainQuery(shapes.describe(Buffer.from(body), DEFAULT_DIALECT)));
  views.set(view, isPlain);
  return isPlain;
}

/** Follows views. A query can run a trigger or a procedure only through a function. */
function reachesOnlyPlainViews({ names }: Statement, catalog: Catalog, schema: string): boolean {
  const reached = new Set(catalog.namedBy(names, schema));
  for (const program of reached) {
    if (program.kind === 'function') return false;
    if (program.kind !== 'view') continue;
    if (!isPlainView(program)) return false;
    for (const next of catalog.namedBy(program.names, program.schema)) reached.add(next);
  }
  return true;
}

/**
 * Whether repeating a statement on a replica has no effect but to read pages. In doubt, false.
 * @param sql the statement's text, with one character for each byte
 */
export const isSafeToRepeat = (
  statement: Statement,
  sql: string,
  catalog: Catalog,
  schema: string,
): boolean =>
  isPlainQuery(statement) &&
  !EXCLUDED.has(schema.toLowerCase()) &&
  !HINTS.test(sql) &&
  reachesOnlyPlainViews(statement, catalog, schema);
