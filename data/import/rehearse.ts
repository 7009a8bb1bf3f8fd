import { storedName } from '../../common/mysql/stored-names.ts';
import { literal, qualified } from '../../common/sql/quote.ts';
import type { Existing } from './collisions.ts';
import { namesIn, type QualifiedName, requalified, type StoredObject } from './dump/objects.ts';
import { Refusal, SqlError } from './errors.ts';
import type { DatabasePlan, Plan } from './plan.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

const ER_DBACCESS_DENIED = 1044;
const ER_VIEW_INVALID = 1356;
const NO_SUCH_FUNCTION = new Set([1305, 1630]);
const LOCK_ERRORS = new Set([1205, 1213]);
const ORDER = ['FUNCTION', 'PROCEDURE', 'VIEW', 'TRIGGER', 'EVENT'];

/**
 * Returns the dump's database `a` if the qualified name `a`.`b` refers to that database. The name
 * could also mean column `b` of table `a`. When the syntax allows both, `a` is taken as the
 * database only if that database contains an object named `b` and no object named `a`.
 */
export function databaseOf(plan: Plan, name: QualifiedName): DatabasePlan | undefined {
  const database = plan.databases.get(name.database);
  if (database === undefined) return undefined;
  const has = (wanted: string): boolean =>
    database.tables.has(wanted) ||
    ['VIEW', 'FUNCTION', 'PROCEDURE'].some((type) => database.objects.has(`${type} ${wanted}`));
  return name.isCertain || (has(name.name) && !has(name.database)) ? database : undefined;
}

/**
 * Creates the dump's views, routines, triggers and scheduled events in the staging databases. This
 * dry run finds an invalid object before the import changes the real databases.
 * @returns the objects in a valid creation order
 * @throws Refusal if an object cannot be created
 */
export async function rehearse(
  session: DumpSession,
  workspace: Workspace,
  existing: Existing,
): Promise<readonly StoredObject[]> {
  const { plan } = workspace;
  await createStandIns(session, workspace, existing);
  const created: StoredObject[] = [];
  let pending = plan.objects.toSorted((a, b) => ORDER.indexOf(a.type) - ORDER.indexOf(b.type));
  // Retry in rounds, because a view may select from another view that is defined later.
  while (pending.length > 0) {
    const failed = new Map<StoredObject, SqlError>();
    for (const object of pending) {
      const error = await tryCreating(session, workspace, object);
      if (error === undefined) created.push(object);
      else failed.set(object, error);
    }
    for (const [object, cause] of failed.size === pending.length ? failed : []) {
      const { line, type, database, name } = object;
      const reason = cause.message.replaceAll(workspace.staging(database), database);
      if (plan.isRestore && type === 'VIEW' && !LOCK_ERRORS.has(cause.errno)) {
        plan.notes.add(`Warning: skipped the view ${name}, which cannot be created: ${reason}`);
        plan.database(database).objects.delete(`VIEW ${name}`);
        failed.delete(object);
        continue;
      }
      const remedy = NO_SUCH_FUNCTION.has(cause.errno)
        ? 'Dump with --routines'
        : 'Correct or remove it';
      throw new Refusal(
        `Line ${line}: creating the ${type.toLowerCase()} ${database}.${name} ` +
          `failed: ${reason} ${remedy}.`,
        { cause },
      );
    }
    pending = [...failed.keys()];
  }
  return created;
}

async function tryCreating(
  session: DumpSession,
  workspace: Workspace,
  object: StoredObject,
): Promise<SqlError | undefined> {
  const sql = requalified(
    object,
    (name) => databaseOf(workspace.plan, name) && workspace.staging(name.database),
  );
  await session.use(workspace.staging(object.database));
  try {
    await session.execute(sql, object.settings);
    return undefined;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    // The import's account lacks the EVENT privilege in the staging databases, so that no scheduled
    // event runs there. MySQL checks syntax before privileges, so "access denied" means that the
    // CREATE EVENT statement is valid.
    return object.type === 'EVENT' && error.errno === ER_DBACCESS_DENIED ? undefined : error;
  }
}

/** Creates placeholders for tables, views and functions that the dump uses but does not contain. */
async function createStandIns(
  session: DumpSession,
  workspace: Workspace,
  existing: Existing,
): Promise<void> {
  // In a restore, an existing view can be invalid until its table is back.
  const ignoreInvalid = (error: unknown): void => {
    const isInvalid = error instanceof SqlError && error.errno === ER_VIEW_INVALID;
    if (!isInvalid || !workspace.plan.isRestore) throw error;
  };
  const named = new Set(workspace.plan.objects.flatMap((object) => [...namesIn(object).all]));
  for (const { source, target, tables, objects } of workspace.plan.databases.values()) {
    for (const [type, , found] of existing.in(target)) {
      const name = storedName(found, workspace.plan.lowerCaseNames);
      if (!named.has(name) || tables.has(name) || objects.has(`${type} ${name}`)) continue;
      const standIn = qualified(workspace.staging(source), name);
      const real = qualified(target, name);
      if (type === 'TABLE') await session.query(`CREATE TABLE ${standIn} LIKE ${real}`);
      if (type === 'VIEW')
        await session.query(`CREATE VIEW ${standIn} AS SELECT * FROM ${real}`).catch(ignoreInvalid);
      if (type !== 'FUNCTION') continue;
      const parameters = await session.query(`SELECT CONCAT('p', ordinal_position, ' TEXT')
        FROM information_schema.parameters WHERE routine_type = 'FUNCTION' AND ordinal_position > 0
          AND specific_schema = ${literal(target)} AND specific_name = ${literal(name)}`);
      await session.query(`CREATE FUNCTION ${standIn}(${parameters.join()}) RETURNS INT RETURN 0`);
    }
  }
}
