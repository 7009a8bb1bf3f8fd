import { ARRIVING_TABLE } from '../../common/mysql/stored-names.ts';
import { DATABASE, TABLES } from '../../common/names.ts';
import { literal, literals, qualified } from '../../common/sql/quote.ts';
import type { Root } from './cluster.ts';
import { IN_PLACE, Refusal } from './errors.ts';
import { refuseCopies } from './migration-guard.ts';
import { Notes } from './notes.ts';
import { type DatabasePlan, isReplaceable, keepsRows, keyOf, type Plan } from './plan.ts';

/**
 * An existing database, table or stored object. `detail` is a trigger's table or a database's
 * collation.
 */
export type Entry = readonly [type: string, database: string, name: string, detail: string];

/**
 * The HTTP API's tables of schema migrations and row changes. An import is allowed to overwrite
 * these tables without `--replace`, for two reasons: they have rows even in a new installation, and
 * their content must match the imported data.
 */
const BOOKKEEPING: ReadonlySet<string> = new Set(['migration', TABLES.change]);

const MAKE_ROOM = 'Rename the existing one, or import into another database with --database NAME';

const SERVICE_PROCEDURE = /^(?:commit_once|list_triggers)_v\d+$/;

/** Whether a table may be replaced without `--replace` although it has rows. */
export const isBookkeeping = (database: string, table: string): boolean =>
  database === DATABASE && BOOKKEEPING.has(table);

const catalog = (databases: string): readonly string[] => [
  `SELECT JSON_ARRAY('DATABASE', schema_name, '', default_collation_name)
    FROM information_schema.schemata`,
  `SELECT JSON_ARRAY(IF(table_type = 'VIEW', 'VIEW', 'TABLE'), table_schema, table_name, '')
    FROM information_schema.tables WHERE table_schema IN ${databases}`,
  `SELECT JSON_ARRAY(routine_type, routine_schema, routine_name, '')
    FROM information_schema.routines WHERE routine_schema IN ${databases}`,
  `SELECT JSON_ARRAY('TRIGGER', trigger_schema, trigger_name, event_object_table)
    FROM information_schema.triggers WHERE trigger_schema IN ${databases} ORDER BY action_order`,
  `SELECT JSON_ARRAY('EVENT', event_schema, event_name, '')
    FROM information_schema.events WHERE event_schema IN ${databases}`,
];

/**
 * A catalog of the cluster's databases, and of the tables and objects in the import's target
 * databases.
 */
export class Existing {
  readonly #entries: ReadonlyMap<string, Entry>;

  private constructor(entries: readonly Entry[]) {
    this.#entries = new Map(entries.map((entry) => [keyOf(entry[0], entry[1], entry[2]), entry]));
  }

  static async read(root: Root, plan: Plan): Promise<Existing> {
    const entries = await root<Entry>(...catalog(targetsOf(plan)));
    // Leave out what a killed import has left, which this one removes.
    return new Existing(
      entries.filter(
        ([type, , name, table]) => !ARRIVING_TABLE.test(type === 'TRIGGER' ? table : name),
      ),
    );
  }

  find(type: string, database: string, name = ''): Entry | undefined {
    return this.#entries.get(keyOf(type, database, name));
  }

  in(database: string): readonly Entry[] {
    return [...this.#entries.values()].filter((entry) => entry[1] === database);
  }
}

const targetsOf = (plan: Plan): string =>
  literals([...plan.databases.values()].map(({ target }) => target));

/**
 * Checks the dump for conflicts with existing data, without changing the cluster.
 * @returns the tables and objects that the import will replace
 * @throws Refusal for a name collision
 */
export async function checkCollisions(
  root: Root,
  plan: Plan,
  { existing, replace }: { existing: Existing; replace: boolean },
): Promise<readonly string[]> {
  const databases = [...plan.databases.values()];
  await refuseCopies(
    root,
    databases.map(({ target }) => target),
    'Cannot import',
  );
  for (const database of databases) checkTypes(database, existing);
  const tables = databases.flatMap(({ target, tables: names }) =>
    [...names.keys()]
      .filter((name) => existing.find('TABLE', target, name))
      .map((name) => [target, name] as const),
  );
  const objects = databases.flatMap((database) => collidingObjects(database, existing));
  if (plan.isRestore)
    refuseCollisions(tables.map(([database, name]) => `table ${database}.${name}`));
  const withRows = await root<string>(
    ...tables
      .filter((table) => !isBookkeeping(...table))
      .map(
        ([database, name]) => `SELECT JSON_QUOTE(${literal(`table ${database}.${name}`)})
      FROM ${qualified(database, name)} LIMIT 1`,
      ),
  );
  for (const database of databases) {
    checkKeptRows(database, withRows, replace);
    checkDrops(plan, database, existing, replace);
  }
  if (!replace) refuseCollisions([...withRows, ...objects]);
  await checkChildren(root, plan);
  for (const database of databases) noteLostTriggers(plan, database, existing, replace);
  return [...tables.map(([database, name]) => `table ${database}.${name}`), ...objects];
}

/**
 * Tells the user about each existing trigger that the import will lose. Replacing a table drops its
 * triggers, and the dump may lack them, for example if the dumping account could not read them. The
 * HTTP API's triggers are not reported, since inherited-objects.ts keeps them.
 */
function noteLostTriggers(
  { notes }: Plan,
  { target, tables, objects }: DatabasePlan,
  existing: Existing,
  replace: boolean,
): void {
  for (const [type, , name, table] of target === DATABASE ? [] : existing.in(target)) {
    const definition = tables.get(table)?.definition ?? 'none';
    const isKept = definition === 'none' || (definition === 'if missing' && !replace);
    if (type === 'TRIGGER' && !isKept && !objects.has(`TRIGGER ${name}`))
      notes.add('Dropped with their tables, and not in the file', `trigger ${target}.${name}`);
  }
}

/**
 * Rejects a dump that relies on a table's existing rows. Those rows would be lost, because an
 * import replaces whole tables, unlike the `mysql` client.
 */
function checkKeptRows(
  { target, tables }: DatabasePlan,
  withRows: readonly string[],
  replace: boolean,
): void {
  for (const [name, table] of tables) {
    if (!withRows.includes(`table ${target}.${name}`)) continue;
    if (isReplaceable(table) && (replace || !keepsRows(table))) continue;
    throw new Refusal(
      `The file builds on the existing rows of ${target}.${name}, but an import replaces whole tables` +
        `${isReplaceable(table) ? ', so --replace would erase those rows' : ''}. ${IN_PLACE}.`,
    );
  }
}

/**
 * Handles existing objects that the dump drops and does not recreate. An import never drops such an
 * object. Either the dump is rejected, or the object is kept and the user is told.
 */
function checkDrops(
  plan: Plan,
  { source, target, tables, objects }: DatabasePlan,
  existing: Existing,
  replace: boolean,
): void {
  const created = new Set(objects.values().map(({ type, name }) => keyOf(type, target, name)));
  for (const [type, , name, table] of existing.in(target)) {
    if (
      type === 'DATABASE' ||
      !plan.drops(source, type, name) ||
      created.has(keyOf(type, target, name))
    )
      continue;
    if (tables.has(type === 'TABLE' ? name : table)) continue;
    const subject = `${type.toLowerCase()} ${target}.${name}`;
    if (!replace && target !== DATABASE)
      throw new Refusal(
        `The file drops the ${subject} without replacing it, which an import never does. If you no ` +
          'longer need it, drop it first. Or import into another database with --database NAME.',
      );
    plan.notes.add('Kept, although the file drops them', subject);
  }
}

function collidingObjects(
  { target, tables, objects }: DatabasePlan,
  existing: Existing,
): readonly string[] {
  // Two kinds of existing object may be overwritten: the HTTP API's stored procedures, which every
  // installation has, and a trigger that is replaced together with its table.
  const isServiceDump = target === DATABASE && tables.has('migration');
  return [...objects.values()]
    .filter(({ type, name }) => existing.find(type, target, name))
    .filter(({ name }) => !(isServiceDump && SERVICE_PROCEDURE.test(name)))
    .filter(({ table }) => table === undefined || !tables.has(table))
    .map(({ type, name }) => `${type.toLowerCase()} ${target}.${name}`);
}

/**
 * Rejects the import if it would overwrite existing tables or objects.
 * @param names the tables and objects that would be overwritten
 * @throws Refusal unless `names` is empty
 */
export function refuseCollisions(names: readonly string[]): void {
  const notes = new Notes();
  for (const name of names) notes.add('The dump would overwrite', name);
  for (const line of notes.lines()) {
    throw new Refusal(
      `${line}. Add --replace to overwrite them, or import into another database ` +
        'with --database NAME.',
    );
  }
}

function checkTypes({ target, tables, objects }: DatabasePlan, existing: Existing): void {
  for (const [name, { definition }] of tables) {
    if (existing.find('VIEW', target, name))
      throw new Refusal(`${target}.${name} is a table in the dump, but a view here. ${MAKE_ROOM}.`);
    if (definition === 'none' && !existing.find('TABLE', target, name)) {
      throw new Refusal(
        `The dump does not create the table ${target}.${name}, and it does not ` +
          'exist. Import the schema first, or choose its database with --database NAME.',
      );
    }
  }
  for (const { type, name, table } of objects.values()) {
    if (type === 'VIEW' && existing.find('TABLE', target, name))
      throw new Refusal(`${target}.${name} is a view in the dump, but a table here. ${MAKE_ROOM}.`);
    const other = existing.find(type, target, name)?.[3];
    if (type === 'TRIGGER' && other !== undefined && other !== table && !tables.has(other))
      throw new Refusal(`The trigger ${target}.${name} exists on another table. ${MAKE_ROOM}.`);
  }
}

/**
 * Refuses to replace a table that is referenced by a table outside the dump. An import swaps tables
 * with RENAME TABLE, and a foreign key follows the renamed table, so the key would still refer to
 * the old table.
 */
export async function checkChildren(root: Root, plan: Plan): Promise<void> {
  const keys = await root<readonly [string, string, string, string]>(`SELECT JSON_ARRAY(
    constraint_schema, table_name, unique_constraint_schema, referenced_table_name)
    FROM information_schema.referential_constraints
    WHERE unique_constraint_schema IN ${targetsOf(plan)} AND unique_constraint_name IS NOT NULL
      AND constraint_schema NOT LIKE 'holdfast\\_import\\_%'`);
  const isImported = (database: string, table: string): boolean =>
    plan.databases.values().some(({ target, tables }) => target === database && tables.has(table));
  for (const [database, child, parentDatabase, parent] of keys) {
    if (ARRIVING_TABLE.test(child)) continue;
    if (!isImported(parentDatabase, parent) || isImported(database, child)) continue;
    throw new Refusal(
      `The table ${parentDatabase}.${parent} cannot be replaced: ` +
        `${database}.${child} has a foreign key to it and is not in the dump. Dump both tables, or ` +
        `import with --database NAME. ${IN_PLACE}.`,
    );
  }
}
