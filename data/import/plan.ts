import { isProtected, storedName } from '../../common/mysql/stored-names.ts';
import { DATABASE } from '../../common/names.ts';
import type { Named } from '../../common/sql/token-cursor.ts';
import type { Cursor } from './dump/cursor.ts';
import type { DumpFile } from './dump/file.ts';
import {
  hasUnqualifiedTable,
  namesIn,
  readObject,
  tablesQueriedBy,
  type StoredObject,
} from './dump/objects.ts';
import {
  type DatabaseStep,
  mayHaveQuery,
  type ObjectStep,
  type Step,
  StepReader,
  type TableStep,
} from './dump/steps.ts';
import { readAlter, readCreate, type Reference } from './dump/tables.ts';
import { IN_PLACE, Refusal, SCRATCH_SERVER } from './errors.ts';
import { Notes } from './notes.ts';

export interface TablePlan {
  /**
   * How the file defines the table. `own`: CREATE TABLE. `if missing`: CREATE TABLE IF NOT EXISTS.
   * `none`: not at all, so the existing definition is kept.
   */
  definition: 'own' | 'if missing' | 'none';
  /** Whether the file deletes all rows of the table. */
  isEmptied: boolean;
  hasRows: boolean;
  /** Whether a query references the table before the file has recreated or emptied it. */
  isQueried: boolean;
  hasPrimaryKey: boolean;
}

/** The initial plan for a table that the file has referenced, but not yet defined or filled. */
export const newTable = (): TablePlan => ({
  definition: 'none',
  isEmptied: false,
  hasRows: false,
  isQueried: false,
  hasPrimaryKey: false,
});

/**
 * Whether the dump neither recreates nor empties the table. Running such a dump with the `mysql`
 * client would keep the table's existing rows.
 */
export const keepsRows = ({ definition, isEmptied }: TablePlan): boolean =>
  definition !== 'own' && !isEmptied;

/** Whether `--replace` may discard the rows of an existing table. */
export const isReplaceable = (table: TablePlan): boolean =>
  !table.isQueried && (table.hasRows || !keepsRows(table));

/** Identifies a database, a table or an object. The names of routines, triggers and events are case-insensitive. */
export const keyOf = (type: string, database: string, name: string): string =>
  JSON.stringify([type, database, /^(?:[FPE]|TRIGGER)/.test(type) ? name.toLowerCase() : name]);

export interface DatabasePlan {
  /** The database's name in the dump. */
  readonly source: string;
  /** The database's name in the cluster. */
  target: string;
  /** The character set and collation clauses of the dump's CREATE DATABASE. */
  options: string;
  /** Whether `options` also applies when the database already exists. */
  isRecreated: boolean;
  /** The collation of the dump's last ALTER DATABASE so far. */
  collation?: string | undefined;
  /**
   * Triggers that fire during the load, because the dump creates the trigger before it inserts into
   * the trigger's table.
   */
  readonly active: Set<StoredObject>;
  readonly tables: Map<string, TablePlan>;
  /** The stored objects, keyed by type and name, in dump order. */
  readonly objects: Map<string, StoredObject>;
}

/** A summary of a dump's contents. Its size depends on the schema, not on the number of rows. */
export class Plan {
  /** The databases to import, keyed by their names in the dump. */
  readonly databases = new Map<string, DatabasePlan>();
  /** Databases that contain tables referenced by foreign keys. */
  readonly referenced = new Set<string>();
  /** Maps the {@link keyOf} key of each item that the file drops to the item's database. */
  readonly dropped = new Map<string, string>();
  /** The {@link keyOf} keys of tables that are queried before the file creates or empties them. */
  readonly queried = new Set<string>();
  /** Whether any statement in the file may read from tables. */
  hasQueries = false;
  /** Whether stored objects keep their DEFINER, which is safe only for the cluster's own backups. */
  keepsDefiners = false;
  /**
   * Whether the dump is from the cluster's backups. It then replaces nothing, not even an empty table,
   * and an invalid view is skipped, because nobody can correct it there.
   */
  isRestore = false;
  readonly notes = new Notes();
  /** The database to use if the dump does not name one. */
  readonly fallback: string;
  /** Whether all names are lowercased, as with `lower_case_table_names = 1`. */
  readonly lowerCaseNames: boolean;

  constructor(fallback: string, lowerCaseNames = false) {
    this.lowerCaseNames = lowerCaseNames;
    this.fallback = fallback;
  }

  get objects(): readonly StoredObject[] {
    return [...this.databases.values()].flatMap(({ objects }) => [...objects.values()]);
  }

  /** Returns the plan for a database of the dump, creating it on first use. */
  database(source: string): DatabasePlan {
    const found = this.databases.get(source) ?? {
      source,
      target: source,
      options: '',
      isRecreated: false,
      active: new Set(),
      tables: new Map(),
      objects: new Map(),
    };
    this.databases.set(source, found);
    return found;
  }

  /**
   * Whether the dump drops the object or the object's database. A later CREATE does not change the
   * result.
   */
  drops(source: string, type: string, name = ''): boolean {
    return (
      this.dropped.has(keyOf(type, source, name)) || this.dropped.has(keyOf('DATABASE', source, ''))
    );
  }

  /**
   * Returns each qualifier (the `db` in `db.name`) in views, routines, triggers and scheduled
   * events that may refer to a database outside the dump.
   */
  qualifiers(): ReadonlySet<string> {
    return new Set(
      this.objects
        .flatMap((object) => namesIn(object).qualified)
        .map(({ database }) => database)
        .filter((name) => !this.databases.has(name) && !isProtected(name)),
    );
  }
}

export interface CheckOptions {
  /** A new name for the imported database. The dump must contain only one database. */
  readonly database: string | undefined;
  readonly lowerCaseNames?: boolean;
  readonly keepsDefiners?: boolean;
  readonly isRestore?: boolean;
  readonly onProgress: () => void;
}

/**
 * Reads and validates the whole dump without a server, and returns its plan.
 * @throws Refusal if the dump cannot be imported
 */
export async function check(file: DumpFile, options: CheckOptions): Promise<Plan> {
  if (options.database !== undefined) checkName(options.database);
  const plan = new Plan(options.database ?? DATABASE, options.lowerCaseNames);
  plan.keepsDefiners = options.keepsDefiners === true;
  plan.isRestore = options.isRestore === true;
  const reader = new StepReader(file, plan.fallback, plan.lowerCaseNames);
  for await (const step of reader.steps()) {
    record(plan, step);
    options.onProgress();
  }
  finish(plan);
  if (plan.databases.size === 0) {
    if (plan.hasQueries) throw new Refusal(`The file creates and fills no table. ${IN_PLACE}.`);
    throw new Refusal(
      'The file has nothing to import: it is empty or truncated, or has only ' +
        'system databases. Create the dump again.',
    );
  }
  if (!reader.hasFooter)
    plan.notes.add(
      'The dump does not end with the SET statements that mysqldump writes, so a truncation between two statements cannot be detected',
    );
  if (options.database !== undefined)
    rename(plan, storedName(options.database, plan.lowerCaseNames));
  for (const { target, tables } of plan.databases.values()) {
    checkName(target);
    if (target === DATABASE && tables.has('migration'))
      plan.notes.add(
        'After a dump of an older holdfast, run the migrations: see docs/guides/import.md',
      );
  }
  return plan;
}

function finish(plan: Plan): void {
  for (const { source, tables, objects } of plan.databases.values()) {
    for (const [name, { definition, hasPrimaryKey }] of tables) {
      // A dump creates a placeholder table for each view before the view itself. Do not import the
      // placeholder.
      if (objects.has(`VIEW ${name}`)) tables.delete(name);
      else if (definition !== 'none' && !hasPrimaryKey)
        plan.notes.add('No primary key in the dump', `${source}.${name}`);
    }
  }
  for (const database of plan.dropped.values())
    if (!plan.databases.has(database))
      plan.notes.add('Skipped DROP statements for databases that are not imported', database);
}

function record(plan: Plan, step: Step): void {
  switch (step.kind) {
    case 'variables':
    case 'query':
      if (step.kind === 'query' || mayHaveQuery(step.sql)) recordQuery(plan, step.cursor);
      return;
    case 'skip':
      return plan.notes.add(step.note, step.subject);
    case 'create database':
    case 'alter database':
    case 'drop database':
      return recordDatabase(plan, step);
    case 'drop object':
      return recordDrop(plan, step.type, step);
    case 'drop':
      return recordDrop(plan, 'TABLE', step);
    case 'object':
      return recordObject(plan, step);
    case 'create':
    case 'alter':
    case 'rows':
    case 'index':
    case 'truncate':
      return recordTable(plan, step);
  }
}

function recordQuery(plan: Plan, cursor: Cursor): void {
  plan.hasQueries = true;
  for (const { database, name } of tablesQueriedBy(cursor)) {
    const table = plan.databases.get(database)?.tables.get(name);
    if (table !== undefined && !keepsRows(table)) continue;
    plan.queried.add(keyOf('TABLE', database, name));
    if (table !== undefined) table.isQueried = true;
  }
}

function recordDatabase(
  plan: Plan,
  { kind, database, options, isConditional, cursor }: DatabaseStep,
): void {
  const found = plan.databases.get(database);
  if (kind === 'drop database') {
    if (found !== undefined && found.tables.size + found.objects.size > 0)
      cursor.refuse(
        `drops what the file has loaded before. If you have concatenated files, check their order. ${SCRATCH_SERVER}`,
      );
    plan.databases.delete(database);
    plan.dropped.set(keyOf('DATABASE', database, ''), database);
  } else if (found === undefined) {
    const created = plan.database(database);
    if (kind === 'alter database') return;
    created.options = options;
    created.isRecreated = plan.drops(database, 'DATABASE') || (!isConditional && options !== '');
  } else if (kind === 'alter database')
    found.collation = /COLLATE (?:= )?(\w+)/i.exec(options)?.[1];
}

function recordDrop(plan: Plan, type: string, { database, name }: Named): void {
  const dropped = keyOf(type, database, name);
  plan.dropped.set(dropped, database);
  const planned = plan.databases.get(database);
  if (planned === undefined) return;
  if (type === 'TABLE') planned.tables.delete(name);
  for (const [key, one] of planned.objects) {
    const isNamed = one.type === type && keyOf(type, database, one.name) === dropped;
    if (isNamed || (type === 'TABLE' && one.table === name)) planned.objects.delete(key);
  }
}

function recordObject(plan: Plan, step: ObjectStep): void {
  const { type, database, name, cursor } = step;
  const { objects } = plan.database(database);
  if (step.isConditional && objects.has(`${type} ${name}`)) return;
  const object = readObject(step);
  const isElsewhere =
    cursor.database !== database &&
    (plan.databases.has(cursor.database) || cursor.database !== plan.fallback);
  if (type === 'VIEW' && isElsewhere && hasUnqualifiedTable(object))
    cursor.refuse(
      `creates a view outside the current database. Write its tables as ${cursor.database}.TABLE`,
    );
  const definerClause = plan.keepsDefiners ? step.definerClause : undefined;
  const collation =
    plan.isRestore && type !== 'VIEW' ? plan.database(database).collation : undefined;
  objects.set(`${type} ${name}`, { ...object, definerClause, collation });
  if (step.definer !== undefined && !plan.keepsDefiners)
    plan.notes.add('Replaced the DEFINER', step.definer);
}

function recordTable(plan: Plan, step: TableStep): void {
  const { kind, database, name, cursor } = step;
  const { tables, objects, active } = plan.database(database);
  if (objects.has(`VIEW ${name}`)) return;
  const table = tables.get(name) ?? {
    ...newTable(),
    isQueried: plan.queried.has(keyOf('TABLE', database, name)),
  };
  tables.set(name, table);
  if (kind === 'create' && table.definition === 'none')
    table.definition =
      step.isConditional === true && !plan.drops(database, 'TABLE', name) ? 'if missing' : 'own';
  if (kind === 'create' || kind === 'alter') {
    const { references, hasPrimaryKey, queryStart } = (kind === 'create' ? readCreate : readAlter)(
      step,
      plan.notes,
    );
    recordReferences(plan, step, references);
    table.hasPrimaryKey ||= hasPrimaryKey;
    if (queryStart !== undefined) recordQuery(plan, cursor);
  }
  if (kind === 'truncate') table.isEmptied = true;
  if (kind !== 'rows') return;
  table.hasRows = true;
  if (mayHaveQuery(cursor.statement.sql)) recordQuery(plan, cursor);
  for (const one of objects.values()) if (one.table === name) active.add(one);
}

function recordReferences(plan: Plan, step: TableStep, references: readonly Reference[]): void {
  for (const { database, name } of references) {
    if (isProtected(database) || (database === DATABASE && name === 'epoch'))
      step.cursor.refuse(
        `has a foreign key to the system table ${database}.${name}. Remove that key`,
      );
    plan.referenced.add(database);
  }
}

function rename(plan: Plan, target: string): void {
  const [only, ...others] = plan.databases.values();
  if (only === undefined || others.length > 0) {
    throw new Refusal(
      `--database needs a dump of one database, but this one has ` +
        `${[...plan.databases.keys()].join(', ')}. Dump one of them, or leave out --database to import them under these names.`,
    );
  }
  only.target = target;
  if (target === DATABASE && (only.tables.has('epoch') || only.objects.has('VIEW epoch')))
    throw new Refusal(`The name ${DATABASE}.epoch is reserved. Choose another --database.`);
}

function checkName(name: string): void {
  if (isProtected(name))
    throw new Refusal(`${name} is a system database. Choose another one with --database.`);
  if (!/^.{0,63}[^ ]$/su.test(name))
    throw new Refusal(`"${name}" is not a valid database name. Choose one with --database.`);
}
