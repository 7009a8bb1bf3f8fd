import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { nameOf, parseName } from '../access/accounts.ts';
import { bestPattern, PRIVILEGES, wholeDatabase } from '../access/privileges.ts';
import { STATEMENT_COUNTS } from '../access/remaining-writers.ts';
import { GROUP_MEMBERS, isInGroup } from '../cutover/replicas.ts';
import type { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';

/** Required privileges. They are global if `database` is absent. */
interface Need {
  readonly privileges: readonly string[];
  readonly database?: string;
  readonly table?: string;
}

export const DIGESTS = 'events_statements_summary_by_digest';

const GLOBAL = [
  'REPLICATION SLAVE',
  'REPLICATION CLIENT',
  'PROCESS',
  'SHOW DATABASES',
  'SHOW_ROUTINE',
  'XA_RECOVER_ADMIN',
];
/**
 * The privileges needed on each migrated database. TRIGGER and EVENT are required even to read the
 * definitions of triggers and scheduled events. ALTER lets the cutover make the database READ ONLY.
 */
const TO_READ = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT', 'LOCK TABLES', 'ALTER'];
const TO_APPLY = ['REPLICATION_APPLIER', 'SESSION_VARIABLES_ADMIN'];
/**
 * Privileges for locking accounts. SYSTEM_USER is needed for objects defined by root, and for
 * accounts with all global privileges.
 */
const TO_CLOSE = ['CREATE USER', 'ROLE_ADMIN', 'CONNECTION_ADMIN', 'SYSTEM_USER'];
/**
 * Privileges for inspecting stored objects in other databases, which could write to the migrated
 * ones.
 */
const TO_INSPECT = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT'];
const ALL = Object.values(PRIVILEGES).filter((name) => name !== 'GRANT OPTION');

function needsOf({ databases, wayBack }: Selection, version: number): readonly Need[] {
  const accounts = { privileges: ['SELECT'], database: 'mysql' };
  if (!wayBack)
    return [
      { privileges: GLOBAL },
      accounts,
      ...databases.map((database) => ({ privileges: TO_READ, database })),
    ];
  const toDefine =
    version < 80_200 ? ['SET_USER_ID'] : ['SET_ANY_DEFINER', 'ALLOW_NONEXISTENT_DEFINER'];
  return [
    { privileges: [...GLOBAL, ...TO_APPLY, ...TO_CLOSE, ...TO_INSPECT, ...toDefine] },
    accounts,
    { privileges: ['SELECT'], database: 'performance_schema', table: STATEMENT_COUNTS },
    { privileges: ALL, database: FOLLOW_DATABASE },
    ...databases.map((database) => ({ privileges: [...ALL, 'GRANT OPTION'], database })),
  ];
}

const NAME = '(?:\\*|`((?:[^`]|``)*)`)';
const SHOWN = new RegExp(
  `^(GRANT|REVOKE) ([A-Z_, ]+) ON ${NAME}\\.${NAME} .*?( WITH GRANT OPTION)?$`,
  's',
);

/**
 * Returns the required privileges that the session lacks.
 * @param shown the output of SHOW GRANTS, which includes the active roles
 */
function lacking(
  shown: readonly string[],
  { privileges, database, table }: Need,
  isLiteral: boolean,
): readonly string[] {
  const lines = shown.map((line) => {
    const [, verb, list = '', db, name, option] = SHOWN.exec(line) ?? [];
    const names = list === 'ALL PRIVILEGES' ? ALL : list.split(/, ?/);
    return {
      verb,
      db: db?.replaceAll('``', '`'),
      name,
      names: option ? [...names, 'GRANT OPTION'] : names,
    };
  });
  const on = (verb: string, db?: string, name?: string): readonly string[] =>
    lines.flatMap((line) =>
      line.verb === verb && line.db === db && line.name === name ? line.names : [],
    );
  const patterns = lines.flatMap(({ db, name }) => (name === undefined ? (db ?? []) : []));
  const pattern = database && bestPattern(patterns, database, isLiteral);
  const held = new Set([
    ...on('GRANT').filter((name) => !on('REVOKE', database).includes(name)),
    ...(pattern ? on('GRANT', pattern) : []),
    ...(table ? on('GRANT', database, table) : []),
  ]);
  return privileges.filter((name) => !held.has(name));
}

/** The GRANT statements for the session's account: all that it needs, and those that it lacks. */
export async function readGrants(
  source: MigrationSession,
  selection: Selection,
  version: number,
): Promise<Readonly<Record<'all' | 'missing', readonly string[]>>> {
  const [{ own = '', partial } = {}] = await source.query(
    'SELECT CURRENT_USER() AS own, @@partial_revokes AS `partial`',
  );
  const isLiteral = partial === '1';
  const shown = (await source.query('SHOW GRANTS')).flatMap((row) => Object.values(row));
  const statement = ({ privileges, database, table = '*' }: Need): string => {
    const names = privileges.filter((name) => name !== 'GRANT OPTION');
    const list = names.join() === ALL.join() ? 'ALL' : names.join(', ') || 'USAGE';
    const on =
      database === undefined ? '*.*' : wholeDatabase(database, isLiteral).slice(0, -1) + table;
    return `GRANT ${list} ON ${on} TO ${nameOf(parseName(own))}${names.length < privileges.length ? ' WITH GRANT OPTION' : ''};`;
  };
  const needs = [...needsOf(selection, version)];
  if (await isInGroup(source))
    needs.push({ privileges: ['SELECT'], database: 'performance_schema', table: GROUP_MEMBERS });
  const isMissing = (need: Need): boolean => lacking(shown, need, isLiteral).length > 0;
  const missing = needs.filter(isMissing).map(statement);
  // A migration works without the digests, so they are requested only along with other privileges.
  const digests = { privileges: ['SELECT'], database: 'performance_schema', table: DIGESTS };
  if (missing.length > 0 && isMissing(digests)) missing.push(await digestGrant(source));
  return { all: needs.map(statement), missing };
}

export async function digestGrant(source: MigrationSession): Promise<string> {
  const own = nameOf(parseName((await source.value('SELECT CURRENT_USER()')) ?? ''));
  return `GRANT SELECT ON performance_schema.${DIGESTS} TO ${own};`;
}
