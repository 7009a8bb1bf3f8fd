import { Problem } from '../../../common/errors/problem.ts';
import { qualifiersIn } from '../../../common/sql/qualifiers.ts';
import { quoted } from '../../../common/sql/quote.ts';
import { printable } from '../../../common/terminal/printable.ts';
import {
  definitionOf,
  hasOwnGrants,
  importedObjects,
  nextTrigger,
  type Definition,
  type ImportedObject,
} from './imported.ts';
import { accountsOf } from './observe.ts';
import { SETUP, type Query } from './primary.ts';

/*
 * Makes an application's account the definer of imported objects. MySQL can change the definer of a
 * routine or a trigger only by DROP and CREATE. Before the DROP, the CREATE statement is saved in
 * an attribute of the account. The attribute is replicated, so the next attempt can recreate the
 * object after any interruption.
 */

interface Owner {
  readonly user: string;
  readonly database: string;
}

const DEFINER = /DEFINER=[`"]holdfast_definer_\w+[`"]@[`"]%[`"]/;
const TRIGGER_HEAD = /^(?:`[^`]*`|"[^"]*"|[^`"])*? FOR EACH ROW /;

async function run(query: Query, { sql, mode, collation }: Definition): Promise<void> {
  await query('SET sql_mode = ?, collation_connection = ?', [mode, collation]);
  try {
    await query(sql);
  } finally {
    await query(`${SETUP}, NAMES utf8mb4`);
  }
}

async function save(
  query: Query,
  { user, database }: Owner,
  statement: Definition | null,
): Promise<void> {
  const saved = statement && Buffer.from(JSON.stringify([database, statement])).toString('base64');
  await query("ALTER USER ?@'%' ATTRIBUTE ?", [user, JSON.stringify({ holdfast_adopting: saved })]);
}

/** Recreates the object that an interrupted {@link adopt} call dropped, if any. */
export async function finishAdoption(query: Query, user: string): Promise<void> {
  const [row] = await query<{ saved: string | null }>(
    "SELECT User_attributes->>'$.metadata.holdfast_adopting' AS saved FROM mysql.user WHERE User = ? AND Host = '%'",
    [user],
  );
  if (typeof row?.saved !== 'string') return;
  const [database, statement] = JSON.parse(
    Buffer.from(row.saved, 'base64').toString(),
  ) as readonly [string, Definition];
  await query(`USE ${quoted(database)}`);
  await run(query, statement);
  await save(query, { user, database }, null);
}

/**
 * Builds the statement that gives an object its new definer. For a routine or trigger this is
 * CREATE … IF NOT EXISTS, which has no effect until the object is dropped.
 */
async function statementFor(
  query: Query,
  { type, name, detail }: ImportedObject,
  sql: string,
  user: string,
): Promise<string> {
  const definer = `DEFINER=${quoted(user)}@\`%\``;
  if (type === 'EVENT') return `ALTER ${definer} EVENT ${quoted(name)} ON COMPLETION ${detail}`;
  if (type === 'VIEW') return sql.replace('CREATE', 'ALTER').replace(DEFINER, () => definer);
  const create = sql
    .replace(` ${type} `, ` ${type} IF NOT EXISTS `)
    .replace(DEFINER, () => definer);
  const next = type === 'TRIGGER' ? await nextTrigger(query, name) : undefined;
  if (next === undefined) return create;
  return create.replace(TRIGGER_HEAD, (head) => `${head}PRECEDES ${quoted(next)} `);
}

/**
 * Changes the definer of one object.
 * @param foreign the databases on which the new definer would lack privileges
 * @returns the reason why the object was skipped, or undefined on success
 */
async function adoptOne(
  query: Query,
  object: ImportedObject,
  owner: Owner,
  foreign: readonly string[],
): Promise<string | undefined> {
  const { type, name, detail } = object;
  const definition = await definitionOf(query, object);
  if (definition === undefined) return 'its text is not UTF-8';
  const used = [...qualifiersIn(definition.sql, definition.mode)].filter((one) =>
    foreign.includes(one),
  );
  if (used.length > 0) return `it uses ${used.join(', ')}, on which ${owner.user} lacks privileges`;
  if (await hasOwnGrants(query, object)) return 'it has grants of its own';
  const statement = {
    ...definition,
    sql: await statementFor(query, object, definition.sql, owner.user),
  };
  try {
    // For a view or a scheduled event, this call changes the definer. A routine or trigger must
    // instead be dropped and recreated below. For those, this call runs CREATE … IF NOT EXISTS,
    // only to check that MySQL still accepts the definition.
    await run(query, statement);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    return 'MySQL no longer accepts its definition';
  }
  if (type === 'VIEW' || type === 'EVENT') return undefined;
  await save(query, owner, statement);
  // Lock the table so that no write runs while the trigger is missing.
  if (type === 'TRIGGER') await query(`LOCK TABLES ${quoted(detail)} WRITE`);
  await query(`DROP ${type} ${quoted(name)}`);
  await run(query, statement);
  await query('UNLOCK TABLES');
  await save(query, owner, null);
  return undefined;
}

/**
 * Makes the database's owner (an account with all privileges on the database) the definer of the
 * imported views, routines, triggers and scheduled events. Safe to retry after an interruption at
 * any step.
 * @returns messages that say which objects got the new definer and which did not
 */
export async function adopt(query: Query, owner: Owner): Promise<readonly string[]> {
  const { user, database } = owner;
  await finishAdoption(query, user);
  const objects = await importedObjects(query, database);
  if (objects.length === 0) return [];
  const own = (await accountsOf(query, user)).find(({ host }) => host === '%')?.databases ?? [];
  const granted = await query<{ db: string }>(
    "SELECT DISTINCT Db AS db FROM mysql.db WHERE User REGEXP '^holdfast_definer_'",
  );
  const foreign = granted.map(({ db }) => db).filter((name) => !own.includes(name));
  await query('SET lock_wait_timeout = 5, sql_quote_show_create = ON');
  await query(`USE ${quoted(database)}`);
  const kept: string[] = [];
  for (const object of objects) {
    const reason = await adoptOne(query, object, owner, foreign);
    if (reason !== undefined)
      kept.push(
        `The ${object.type.toLowerCase()} ${database}.${object.name} keeps its locked definer: ${reason}.`,
      );
  }
  const count = `${objects.length - kept.length} of ${objects.length}`;
  return [`The account ${user} now owns ${count} imported objects in ${database}.`, ...kept].map(
    (line) => printable(line),
  );
}
