import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import { setOf } from './built-ins.ts';
import type { AnalyzedProgram, Catalog } from './programs.ts';
import { Shapes } from './shapes.ts';
import type { Statement } from './statement.ts';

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

function isHarmless(program: AnalyzedProgram): boolean {
  const { kind, body, effects } = program;
  if (kind !== 'view') return kind !== 'function';
  const isPlain =
    views.get(program) ??
    (!effects.has('leavesState') &&
      !HINTS.test(body) &&
      isPlainQuery(shapes.describe(Buffer.from(body), DEFAULT_DIALECT)));
  views.set(program, isPlain);
  return isPlain;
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
  catalog.reachedBy(statement.names, schema).every(isHarmless);
