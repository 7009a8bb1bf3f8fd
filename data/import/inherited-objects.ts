import { DATABASE } from '../../common/names.ts';
import { removal } from '../../common/sql/dump-tokens.ts';
import { bytesOf } from '../../common/sql/latin1.ts';
import { qualified } from '../../common/sql/quote.ts';
import type { Existing } from './collisions.ts';
import { Cursor } from './dump/cursor.ts';
import { readObject, tablesWrittenBy, type StoredObject } from './dump/objects.ts';
import { DEFAULT_SETTINGS } from './dump/settings.ts';
import type { Loader } from './load.ts';
import { newTable, type DatabasePlan } from './plan.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

interface Dependencies {
  readonly definer: DumpSession;
  readonly loader: Loader;
  readonly existing: Existing;
  readonly workspace: Workspace;
  readonly replace: boolean;
}

/**
 * The line number that marks an object as inherited from the cluster rather than read from the
 * file.
 */
const INHERITED = 0;

async function triggersOf(
  { source, target }: DatabasePlan,
  table: string,
  { definer, existing, workspace }: Dependencies,
): Promise<readonly StoredObject[]> {
  const triggers: StoredObject[] = [];
  for (const [type, , name, on] of existing.in(target)) {
    if (type !== 'TRIGGER' || on !== table) continue;
    const [[, mode = '', sql = '', , collation = ''] = []] = await definer.query(
      `SHOW CREATE TRIGGER ${qualified(target, name)}`,
    );
    const settings = { ...DEFAULT_SETTINGS, sql_mode: mode, collation_connection: collation };
    const cursor = new Cursor(
      { sql: bytesOf(sql), line: INHERITED, lowerCaseNames: workspace.plan.lowerCaseNames },
      settings,
    );
    cursor.take('CREATE');
    while (!cursor.take('TRIGGER')) cursor.edits.push(...removal([cursor.next()]));
    triggers.push(readObject({ type, ...cursor.named(source), cursor }));
  }
  return triggers;
}

/** Adds to the plan each existing empty table that the trigger inserts into. */
async function addWrittenTables(
  { source, target, tables }: DatabasePlan,
  object: StoredObject,
  { definer, existing, workspace }: Dependencies,
): Promise<void> {
  for (const name of tablesWrittenBy(object)) {
    if (
      tables.has(name) ||
      !existing.find('TABLE', target, name) ||
      workspace.plan.drops(source, 'TABLE', name)
    )
      continue;
    const rows = await definer.query(`SELECT 1 FROM ${qualified(target, name)} LIMIT 1`);
    if (rows.length === 0) tables.set(name, newTable());
  }
}

/**
 * Lets the dump's queries and triggers read existing tables that are not being imported. The dump
 * is loaded into a staging database, so each such table gets a read-only view there.
 */
async function addReadOnlyViews(
  { source, target, tables }: DatabasePlan,
  { definer, loader, existing, workspace }: Dependencies,
): Promise<void> {
  for (const [type, , name] of existing.in(target)) {
    if (type !== 'TABLE' || tables.has(name) || workspace.plan.drops(source, type, name)) continue;
    await definer.query(`CREATE ALGORITHM = TEMPTABLE VIEW ${qualified(workspace.staging(source), name)}
      AS SELECT * FROM ${qualified(target, name)}`);
    loader.dropLater({ type: 'VIEW', database: source, name });
  }
}

/**
 * Finds the cluster's tables that the dump uses but does not define, and creates empty copies of
 * them in the staging database, where the dump is loaded.
 * @returns the triggers of those tables
 */
async function inheritTables(
  database: DatabasePlan,
  dependencies: Dependencies,
): Promise<readonly StoredObject[]> {
  const { source, target, tables, objects } = database;
  const {
    definer,
    loader,
    existing,
    replace,
    workspace: { plan },
  } = dependencies;
  const names: string[] = [];
  const triggers: StoredObject[] = [];
  // Collect all tables before creating any, because foreign keys need the complete list. This loop
  // also visits the tables that addWrittenTables() adds during iteration.
  for (const [name, { definition }] of tables) {
    const isKept = definition === 'none' || (definition === 'if missing' && !replace);
    if (!isKept || !existing.find('TABLE', target, name)) continue;
    names.push(name);
    for (const one of target === DATABASE ? [] : await triggersOf(database, name, dependencies)) {
      if (objects.has(`TRIGGER ${one.name}`) && !plan.drops(source, one.type, one.name)) continue;
      triggers.push(one);
      await addWrittenTables(database, one, dependencies);
      plan.notes.add('Existing triggers were active during the load', `${target}.${name}`);
    }
  }
  for (const name of names) {
    const [[, definition = ''] = []] = await definer.query(
      `SHOW CREATE TABLE ${qualified(target, name)}`,
    );
    await loader.createLike({ database: source, name }, definition);
  }
  for (const trigger of triggers) await loader.createObject(trigger);
  return triggers;
}

/**
 * Adds existing definitions from the cluster to the import:
 * - the definition and triggers of each table that the dump uses but does not define;
 * - the triggers that the API's cache depends on. These do not fire while the dump is loaded,
 * because a dump of the API's database already has the rows that they would write.
 * @returns whether tables or triggers were added to the import plan
 */
export async function inherit(
  database: DatabasePlan,
  dependencies: Dependencies,
): Promise<boolean> {
  const { source, target, tables, objects } = database;
  const { plan } = dependencies.workspace;
  // If the load is being retried, first remove from the plan the existing triggers that the
  // previous attempt added.
  for (const [key, { line }] of objects) if (line === INHERITED) objects.delete(key);
  const own = [...objects.values()];
  const count = tables.size;
  for (const object of database.active) await addWrittenTables(database, object, dependencies);
  const triggers = [...(await inheritTables(database, dependencies))];
  for (const name of tables.keys()) {
    if (target === DATABASE && !own.some(({ table }) => table === name))
      triggers.push(...(await triggersOf(database, name, dependencies)));
  }
  // Triggers fire in creation order, so put the triggers of the existing tables before those of the
  // dump.
  objects.clear();
  for (const one of [
    ...triggers.filter(({ type, name }) => !plan.drops(source, type, name)),
    ...own,
  ])
    objects.set(`${one.type} ${one.name}`, one);
  if (plan.hasQueries || database.active.size + triggers.length > 0)
    await addReadOnlyViews(database, dependencies);
  return triggers.length > 0 || tables.size > count;
}
