import { textOfBody, withSpaces, type HiddenSql } from '../statements/hidden-sql.ts';
import type { Statement } from '../statements/statement.ts';
import { isPlain, keyOf, writes } from './programs.ts';
import {
  ddlExposuresIn,
  EXPRESSIONS,
  OPENED,
  UNLOGGED_VARIABLES,
  type Exposure,
  type Feature,
} from './unlogged-variables.ts';

/** A table whose definition depends on a session variable that the binlog does not record. */
export interface DependentTable {
  readonly schema: string;
  readonly name: string;
  readonly feature: Feature;
}

/** Tables by the {@link keyOf} their names. */
export type TablesByName<Table = DependentTable> = ReadonlyMap<string, readonly Table[]>;

const OF_ROWS: readonly Feature[] = [...EXPRESSIONS, 'zone', 'search'];

/** Whether SQL with these names may refer to one of the tables that has a feature of its rows. */
export const namesAnyOf = (
  tables: TablesByName,
  { names, schema }: { readonly names: ReadonlySet<string>; readonly schema: string },
): boolean =>
  featuresOf({ names, defines: [], evaluates: OF_ROWS, schemas: [schema] }, tables).length > 0;

/** The tables that some SQL may name, and what it evaluates in them. */
export interface Access extends Exposure {
  readonly schemas: readonly string[];
  /** Whether a table's name may be computed, and so be missing from `names`. */
  readonly isComputed?: boolean;
}

const DDL = new Set(['alter', 'create', 'optimize', 'truncate']);
const WRITES = new Set(['insert', 'replace', 'update', 'delete']);

/** The variables that hidden SQL may set. */
export const overridesIn = (hidden: HiddenSql): readonly string[] =>
  [...UNLOGGED_VARIABLES.keys()].filter((variable) =>
    [hidden, ...hidden.programs].some(({ names }) => names.has(variable)),
  );

function ddlIn(hidden: HiddenSql, schemas: readonly string[]): readonly Access[] {
  const { programs, texts, names, isComputed } = hidden;
  const ofPrograms = programs
    .filter((program) => program.kind === 'procedure' && !program.names.isDisjointFrom(DDL))
    .flatMap((program) =>
      ddlExposuresIn(textOfBody(program)).map((one) => ({ ...one, schemas: [program.schema] })),
    );
  const dynamic = names.isDisjointFrom(DDL) ? [] : texts.map(withSpaces).flatMap(ddlExposuresIn);
  return [...ofPrograms, ...dynamic.map((one) => ({ ...one, schemas, isComputed }))];
}

/** Whether hidden SQL may give a table an expression that depends on a session variable. */
export const definesExpression = (hidden: HiddenSql): boolean =>
  ddlIn(hidden, []).some(({ defines }) => defines.some((one) => EXPRESSIONS.includes(one)));

/**
 * Lists how a statement's stored programs and dynamic SQL may access tables.
 * @param defaults the session's possible default schemas
 */
export function accessesIn(
  hidden: HiddenSql,
  statement: Statement,
  defaults: readonly string[],
): readonly Access[] {
  const { programs, texts, names, isComputed } = hidden;
  const schemas = [...defaults, ...programs.map(({ schema }) => schema)];
  const mayWrite =
    [statement, hidden].some((sql) => !sql.names.isDisjointFrom(WRITES)) ||
    statement.names.has('load') ||
    programs.some((program) => program.kind !== 'trigger' && writes(program));
  const access = { defines: [], evaluates: mayWrite ? EXPRESSIONS : OPENED };
  return [
    ...programs.map((one) => ({ ...access, names: one.names, schemas: [one.schema] })),
    ...(texts.length > 0 ? [{ ...access, names, schemas, isComputed }] : []),
    ...(statement.kind === 'other' ? ddlIn(hidden, schemas) : []),
  ];
}

/** Other names than plain ones share a key. Only their ASCII prefix is the same in every spelling. */
function maySpell(names: ReadonlySet<string>, table: string): boolean {
  if (isPlain(table)) return true;
  const prefix = table.replace(/\W.*/s, '').toLowerCase();
  return names.values().some((name) => name.startsWith(prefix));
}

/** Returns the tables that an access may name. */
export function tablesOf<Table extends DependentTable>(
  { names, schemas, isComputed }: Pick<Access, 'names' | 'schemas' | 'isComputed'>,
  tables: TablesByName<Table>,
): readonly Table[] {
  const keys = new Set(names.values().map(keyOf));
  const defaults = new Set(schemas.map(keyOf));
  return [...(isComputed === true ? tables.keys() : keys)]
    .flatMap((key) => tables.get(key) ?? [])
    .filter(({ schema }) => defaults.has(keyOf(schema)) || keys.has(keyOf(schema)))
    .filter(({ name }) => isComputed === true || maySpell(names, name));
}

/** Returns the features that an access defines or evaluates. */
export function featuresOf(access: Access, tables: TablesByName): readonly Feature[] {
  const evaluated = tablesOf(access, tables)
    .map(({ feature }) => feature)
    .filter((feature) => access.evaluates.includes(feature));
  return [...access.defines, ...evaluated];
}
