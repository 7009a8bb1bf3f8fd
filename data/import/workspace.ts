import { hash, randomBytes } from 'node:crypto';
import { ARRIVING_TABLE, STAGING_DATABASE } from '../../common/mysql/stored-names.ts';
import { DATABASE, OPERATOR_DATABASE, USERS } from '../../common/names.ts';
import { newSecret } from '../../common/security/secrets.ts';
import { qualified, quoted } from '../../common/sql/quote.ts';
import type { Root } from './cluster.ts';
import type { Existing } from './collisions.ts';
import type { DatabasePlan, Plan } from './plan.ts';
import type { Login } from './session.ts';

const LOADER = /^holdfast_import_[0-9a-f]{12}$/;
const DEFINER = /^holdfast_definer_[0-9a-f]{12}$/;
/**
 * The privileges of the import's accounts on the staging databases. EVENT is omitted, because MySQL
 * would start running a scheduled event as soon as it was created in a staging database.
 */
const STAGING_PRIVILEGES = `SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, REFERENCES,
  LOCK TABLES, CREATE VIEW, SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, EXECUTE, TRIGGER`;

const AS_ANY_DEFINER = 'SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER, SYSTEM_USER';

const account = (user: string): string => `'${user}'@'%'`;

type Grant = readonly [privileges: string, database: string, user: string];

async function grant(root: Root, grants: readonly Grant[]): Promise<void> {
  // The members run with partial_revokes, so GRANT does not take `_` and `%` for wildcards.
  await root(
    ...grants.map(
      ([privileges, database, user]) =>
        `GRANT ${privileges} ON ${quoted(database)}.* TO ${account(user)}`,
    ),
  );
}

const LEFTOVERS = [
  "SELECT JSON_ARRAY('database', schema_name) FROM information_schema.schemata",
  `SELECT JSON_ARRAY('table', table_name, table_schema) FROM information_schema.tables
    WHERE table_name REGEXP '${ARRIVING_TABLE.source}'`,
  "SELECT JSON_ARRAY('user', user) FROM mysql.user WHERE host = '%'",
  "SELECT JSON_ARRAY('grant', user, db) FROM mysql.db",
  ...[
    ['views', 'table'],
    ['routines', 'routine'],
    ['triggers', 'trigger'],
    ['events', 'event'],
  ].map(
    ([table, prefix]) => `
      SELECT DISTINCT JSON_ARRAY('definer', SUBSTRING_INDEX(definer, '@', 1))
      FROM information_schema.${table} WHERE ${prefix}_schema NOT LIKE 'holdfast\\_import\\_%'`,
  ),
];

/**
 * The staging databases and the two accounts of one import.
 *
 * The loader account runs the dump's statements, and can write only to the staging databases. The
 * definer account creates the stored objects, and is then locked. It owns the objects until they
 * are transferred to an application account. Neither account has a global privilege, so MySQL
 * itself prevents a dump from changing accounts, replication or the epoch row. Only for a restore
 * from the cluster's backups may the definer account create objects in the name of others.
 */
export class Workspace {
  readonly plan: Plan;
  readonly loader: Login;
  readonly definer: Login;
  /**
   * The account for objects that do not keep their definer. It differs from {@link definer} if that
   * may name other definers, because no object must run with that privilege.
   */
  readonly owner: string;

  constructor(plan: Plan) {
    this.plan = plan;
    const targets = this.#databases.map(({ target }) => target).toSorted();
    const definerOf = (key: unknown): string =>
      `holdfast_definer_${hash('sha256', JSON.stringify(key)).slice(0, 12)}`;
    this.owner = definerOf(targets);
    const id = randomBytes(6).toString('hex');
    this.loader = { user: `holdfast_import_${id}`, password: newSecret() };
    this.definer = {
      user: plan.keepsDefiners ? definerOf([targets]) : this.owner,
      password: newSecret(),
    };
  }

  /** Whether a restored object belonged to the account of an import, and so needs {@link owner}. */
  get #needsOwner(): boolean {
    return this.plan.objects.some(({ definerClause }) =>
      definerClause?.text.includes('holdfast_definer_'),
    );
  }

  get #databases(): readonly DatabasePlan[] {
    return [...this.plan.databases.values()];
  }

  /** The name of the staging database into which a database of the dump is loaded. */
  staging(source: string): string {
    return `${this.loader.user}_new_${[...this.plan.databases.keys()].indexOf(source)}`;
  }

  /** The name of the database that holds the replaced tables until the import is complete. */
  replaced(source: string): string {
    return this.staging(source).replace('_new_', '_old_');
  }

  /** The quoted name of a table into which the loader inserts: see transactions.ts. */
  get zoneMarker(): string {
    return qualified(`${this.loader.user}_old_0`, this.loader.user);
  }

  /** The name under which a table gets its triggers in the target database. */
  arriving(source: string, table: string): string {
    return `${this.loader.user}_${[...this.plan.database(source).tables.keys()].indexOf(table)}`;
  }

  /**
   * Creates the account that runs the dump's statements, without any privileges. {@link prepare}
   * grants the privileges later, once the account's session holds the lock that excludes other
   * imports.
   */
  async createLoader(root: Root): Promise<void> {
    const { user, password } = this.loader;
    await root(`CREATE USER IF NOT EXISTS ${account(user)} IDENTIFIED BY '${password}'`);
  }

  async dropLoader(root: Root): Promise<void> {
    await root(`DROP USER IF EXISTS ${account(this.loader.user)}`);
  }

  /**
   * Creates empty staging databases and grants the privileges. The caller must hold the import
   * lock.
   */
  async prepare(root: Root, existing: Existing): Promise<void> {
    const { user, password } = this.definer;
    await root(
      // validate_password refuses an empty password, and password_history a repeated one.
      `CREATE USER IF NOT EXISTS ${account(user)} IDENTIFIED BY '${newSecret()}' ACCOUNT LOCK`,
      `ALTER USER ${account(user)} IDENTIFIED BY '${password}' ACCOUNT UNLOCK`,
      ...(this.plan.keepsDefiners
        ? [
            `CREATE USER IF NOT EXISTS ${account(this.owner)} IDENTIFIED BY '${newSecret()}' ACCOUNT LOCK`,
          ]
        : []),
      ...this.#databases.flatMap(({ source, target, options, isRecreated }) => {
        const collation = existing.find('DATABASE', target)?.[3];
        const initial = collation === undefined || isRecreated ? options : `COLLATE ${collation}`;
        return [
          `CREATE DATABASE ${this.staging(source)} ${initial}`,
          `CREATE DATABASE ${this.replaced(source)}`,
        ];
      }),
      `CREATE TABLE ${this.zoneMarker} (id BIGINT PRIMARY KEY, at TIMESTAMP, h INT AS (HOUR(at)) STORED)`,
    );
    await this.grant(root, existing);
  }

  /** Grants the loader and definer accounts the privileges that the plan requires. */
  async grant(root: Root, existing: Existing): Promise<void> {
    const grants = this.#grants(existing);
    const ofOwner = grants.flatMap(([privileges, database, user]): Grant[] =>
      user === this.definer.user && this.#needsOwner && !STAGING_DATABASE.test(database)
        ? [[privileges, database, this.owner]]
        : [],
    );
    await grant(root, [...grants, ...ofOwner]);
  }

  #grants(existing: Existing): readonly Grant[] {
    const loader = this.loader.user;
    const definer = this.definer.user;
    const { plan } = this;
    const neighbors = [...plan.qualifiers()].filter((name) => existing.find('DATABASE', name));
    for (const name of plan.keepsDefiners && !this.#needsOwner ? [] : neighbors)
      plan.notes.add(
        "The dump's views, routines, triggers and events were granted access to the other databases that they reference",
        name,
      );
    const isService = this.#databases.some((one) => [one.source, one.target].includes(DATABASE));
    return [
      ...this.#databases.flatMap(({ source, target }): Grant[] => [
        [STAGING_PRIVILEGES, this.staging(source), loader],
        ['REFERENCES', target, loader],
        [STAGING_PRIVILEGES, this.staging(source), definer],
        ['INSERT', this.replaced(source), loader],
        [STAGING_PRIVILEGES, this.replaced(source), definer],
        ['ALL', target, definer],
      ]),
      ...[...plan.referenced]
        .filter((name) => !plan.databases.has(name))
        .map((name): Grant => ['REFERENCES', name, loader]),
      ...neighbors.map((name): Grant => ['SELECT, INSERT, UPDATE, DELETE, EXECUTE', name, definer]),
      // The HTTP API's stored procedures read the operator's epoch table, so their definer needs
      // SELECT on it.
      ...(isService ? [['SELECT', OPERATOR_DATABASE, definer] as const] : []),
    ];
  }

  /** Lets new sessions of the definer account create objects in the name of others. */
  async allowAnyDefiner(root: Root): Promise<void> {
    await root(`GRANT ${AS_ANY_DEFINER} ON *.* TO ${account(this.definer.user)}`);
  }

  /** Lets `holdfast mysql` use the imported databases. */
  async grantToAdministrator(root: Root): Promise<void> {
    await grant(
      root,
      this.#databases
        .filter(({ target }) => target !== DATABASE)
        .map(({ target }) => ['ALL', target, USERS.migration]),
    );
  }

  /**
   * Drops the staging databases, tables and accounts that any import has created, with two exceptions. The
   * account that loads this import's dump is kept. An account that is still the DEFINER of a stored
   * object is only locked. The caller must hold the import lock.
   */
  async clean(root: Root): Promise<void> {
    const rows = await root<readonly [kind: string, name: string, database?: string]>(...LEFTOVERS);
    const named = (kind: string, pattern: RegExp): readonly string[] =>
      rows.filter((row) => row[0] === kind && pattern.test(row[1])).map(([, name]) => name);
    const owners = named('definer', DEFINER);
    await root(
      ...rows.flatMap(([kind, name, database = '']) =>
        kind === 'table' ? `DROP TABLE ${qualified(database, name)}` : [],
      ),
      ...named('database', STAGING_DATABASE).map((name) => `DROP DATABASE ${name}`),
      ...named('user', LOADER)
        .filter((user) => user !== this.loader.user)
        .map((user) => `DROP USER IF EXISTS ${account(user)}`),
      ...rows.flatMap(([kind, user, database = '']) => {
        const isOfStaging = STAGING_DATABASE.test(database.replaceAll('\\', ''));
        return kind === 'grant' && owners.includes(user) && isOfStaging
          ? `REVOKE ALL ON ${quoted(database)}.* FROM ${account(user)}`
          : [];
      }),
      ...named('user', DEFINER).map((user) =>
        owners.includes(user)
          ? `ALTER USER ${account(user)} ACCOUNT LOCK`
          : `DROP USER ${account(user)}`,
      ),
    );
  }
}
