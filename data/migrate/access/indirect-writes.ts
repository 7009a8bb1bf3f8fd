import { PROGRAMS } from '../../../common/sql/incompatible.ts';
import { literals } from '../../../common/sql/quote.ts';
import { blocker, type Finding } from '../check/finding.ts';
import { databasesOn, isReserved } from '../check/schema.ts';
import type { MigrationSession } from '../session.ts';
import { nameOf, parseName, readCatalog, type AccountName, type Catalog } from './accounts.ts';
import { isAdministrator } from './administrators.ts';
import { canWrite } from './applications.ts';
import { writersIn } from './remaining-writers.ts';

/*
 * Finds ways to write despite locked accounts. ACCOUNT LOCK only prevents logins: stored objects
 * and proxy users keep the account's privileges.
 */

type Program = Readonly<Record<'kind' | 'db' | 'name' | 'text' | 'definer' | 'security', string>>;

const COMMENT = /\/\*.*?\*\/|(?:#|--)[^\n]*/gs;
const DYNAMIC_SQL = /\bprepare\s+\S+\s+from\b|execute_prepared_stmt/;
/**
 * System databases, to which administrators might have added stored objects that write to a
 * migrated database. An object in these databases is reported only if it names a migrated database.
 * Elsewhere, using dynamic SQL is enough to be reported, but here that rule would match MySQL's
 * built-in routines.
 */
const SYSTEM = new Set(['mysql', 'sys']);
/** Matches write statements, but not the string functions INSERT() and REPLACE(). */
const WRITE = /\b(?:insert|replace|delete)\s+[\w`"]|\bupdate\b.*\bset\b/s;
/**
 * SQL conditions that select the views and scheduled events that may write. A non-updatable view
 * can still write by calling a stored function. In a view's definition, only backticks distinguish
 * a stored function from a built-in one. Views created without sql_quote_show_create lack those
 * backticks, so they are selected too.
 */
const MAY_WRITE: Readonly<Record<string, string>> = {
  view: "is_updatable = 'YES' OR view_definition REGEXP '`[(]| AS [^`]'",
  event: "status <> 'DISABLED'",
};

/**
 * Finds stored objects and proxy users that could still write to the migrated databases after a
 * server's application accounts are locked.
 * @param migrated the names of the migrated users. Needed only when checking the holdfast cluster,
 * where just these users are locked, and other application accounts lose their write privileges
 * instead
 */
export async function indirectWriters(
  session: MigrationSession,
  databases: readonly string[],
  migrated: readonly string[] = [],
): Promise<readonly Finding[]> {
  const side = session.server.kind;
  const catalog = await readCatalog(session, databases);
  const writers = catalog.accounts
    .filter((one) => side === 'source' || isAdministrator(one, catalog))
    .filter((one) => canWrite(one, catalog))
    .map(({ user }) => user)
    .concat(migrated);
  const all = await programsOn(session);
  const outside = all.filter(({ db }) => !databases.includes(db));
  const inside = all.filter(({ db }) => databases.includes(db));
  const programs = reaching(outside, databases)
    .filter((one) => one.security === 'DEFINER' && writers.includes(parseName(one.definer).user))
    .map(({ kind, db, name, definer }) =>
      blocker(
        `The ${kind} ${db}.${name} on the ${side} could write to the migrated databases as ${definer} while that side follows.`,
        side === 'source'
          ? 'Drop it, or give it a definer that can only read them, or migrate without a way back.'
          : 'Drop it, or give it a definer that can only read them. As root, run SET ROLE ALL first.',
      ),
    );
  const views = writingViews(inside).map(({ db, name }) =>
    blocker(
      `The view ${db}.${name} calls a function that may write, and the way back does not lock its readers.`,
      'Change the view, or migrate without a way back.',
    ),
  );
  return [...programs, ...views, ...(side === 'source' ? await proxies(session, catalog) : [])];
}

async function programsOn(session: MigrationSession): Promise<readonly Program[]> {
  const visible = await databasesOn(session);
  const schemas = visible.filter((name) => SYSTEM.has(name) || !isReserved(name));
  const programs: Program[] = [];
  for (const [kind = '', table, schema, name, text] of PROGRAMS)
    programs.push(
      ...(await session.query<Program>(`SELECT '${kind}' AS kind, ${schema} AS db, ${name} AS name,
        LOWER(IFNULL(${text}, '')) AS text, definer AS definer,
        ${['view', 'routine'].includes(kind) ? 'security_type' : "'DEFINER'"} AS security
        FROM information_schema.${table} WHERE ${schema} IN ${literals(schemas)} AND (${MAY_WRITE[kind] ?? 'TRUE'})`)),
    );
  return programs;
}

/**
 * Returns the stored programs and views that might access one of `databases`. The access can be
 * direct, or through a call to a program with SQL SECURITY INVOKER.
 */
function reaching(programs: readonly Program[], databases: readonly string[]): readonly Program[] {
  const names = databases.map((name) => word(name, '[`"]?\\s*\\.'));
  const mayName = (one: Program): boolean =>
    names.some((name) => mayContain(one, name)) ||
    (!SYSTEM.has(one.db) && mayContain(one, DYNAMIC_SQL));
  const reached = new Set(programs.filter(mayName));
  for (const callee of reached)
    for (const caller of callee.security === 'INVOKER' ? programs : [])
      if (word(callee.name).test(caller.text)) reached.add(caller);
  return [...reached];
}

function writingViews(programs: readonly Program[]): readonly Program[] {
  const writing = new Set(
    programs.filter((one) => one.kind === 'routine' && mayContain(one, WRITE)),
  );
  for (const callee of writing)
    for (const caller of programs)
      if (callee.kind === 'routine' && mayCall(caller, callee)) writing.add(caller);
  return [...writing].filter(({ kind }) => kind === 'view');
}

/**
 * Whether `caller` may call `routine`. In a view, whose text MySQL normalizes, the name must be
 * followed by `(`, which rules out a column of the same name. Elsewhere, any mention counts.
 */
const mayCall = (caller: Program, routine: Program): boolean =>
  caller.kind === 'view'
    ? word(routine.name.replaceAll('`', '``'), '`?\\(').test(caller.text)
    : word(routine.name).test(caller.text);

const word = (name: string, next = '(?!\\w)'): RegExp =>
  new RegExp(`(?<!\\w)${RegExp.escape(name.toLowerCase())}${next}`);

/**
 * Tests a program's text both with and without comments. The text cannot be tokenized reliably,
 * because information_schema unescapes strings: 'it''s' appears as 'it's'.
 */
const mayContain = ({ text }: Program, pattern: RegExp): boolean =>
  pattern.test(text) || pattern.test(text.replaceAll(COMMENT, ' '));

async function proxies(source: MigrationSession, catalog: Catalog): Promise<readonly Finding[]> {
  const locked = writersIn(catalog);
  const open = catalog.accounts.filter(
    (one) => !one.isLocked && !locked.includes(one) && !isAdministrator(one, catalog),
  );
  const writers = catalog.accounts.filter((one) => canWrite(one, catalog));
  const rows = await source.query<AccountName>(`SELECT DISTINCT User AS user, Host AS host
    FROM mysql.proxies_priv WHERE User IN ${literals(open.map(({ user }) => user))}
    AND Proxied_user IN ${literals(['', ...writers.map(({ user }) => user)])}`);
  return rows.map((account) =>
    blocker(
      `The account ${nameOf(account)} could write to the old server as a proxy user, which the way back does not lock.`,
      'Revoke its PROXY privilege, migrate without a way back, or lock it:',
      `ALTER USER ${nameOf(account)} ACCOUNT LOCK;`,
    ),
  );
}
