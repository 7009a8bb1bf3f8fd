import {
  DATABASE,
  LOOPBACK,
  MONITOR_USER,
  OPERATOR_DATABASE,
  UNSAFE_ROLE,
  USERS,
} from '../../names.ts';

/** The purpose of an account in {@link USERS}, or root. */
export type Account = keyof typeof USERS | 'root';

/** One password for each account. */
export type Passwords = Readonly<Record<Account, string>>;

const replicationTables = (names: readonly string[]): readonly string[] =>
  names.map((name) => `SELECT ON performance_schema.replication_${name}`);

const OPERATOR_PRIVILEGES = [
  'SYSTEM_VARIABLES_ADMIN',
  'SESSION_VARIABLES_ADMIN',
  'PERSIST_RO_VARIABLES_ADMIN',
  'REPLICATION_SLAVE_ADMIN',
  'REPLICATION_APPLIER',
  'CONNECTION_ADMIN',
  'SERVICE_CONNECTION_ADMIN',
  'CLONE_ADMIN',
  'BACKUP_ADMIN',
  'REPLICATION CLIENT',
  'REPLICATION SLAVE',
  'SHUTDOWN',
  'RELOAD',
  'PROCESS',
  // To purge binary logs when a volume is short of space.
  'BINLOG_ADMIN',
  // To remove objects that would make a re-seed fail: see operator/mysql/before-clone.ts.
  'XA_RECOVER_ADMIN',
  'DROP',
  // To kill an administrator's session when demoting a primary.
  'SYSTEM_USER',
  // To verify backups of all databases.
  'SELECT',
  'SHOW VIEW',
  'SHOW_ROUTINE',
  // To convert tables to InnoDB.
  'ALTER',
  'CREATE',
  'INSERT',
  // To enable scheduled events on a new primary, each under its own definer.
  'EVENT',
  'SET_ANY_DEFINER',
  'ALLOW_NONEXISTENT_DEFINER',
  // Needed because the operator is the definer of the gateway's stored procedures.
  'TRANSACTION_GTID_TAG',
].join(', ');

/**
 * Lets the operator create application and migration accounts, and grant the listed privileges to
 * those accounts. The statement uses the `WITH GRANT OPTION` clause, because `GRANT OPTION` in the
 * privilege list would also apply to the operator's other dynamic privileges.
 */
const PROVISIONING_GRANT =
  'GRANT CREATE USER, UPDATE, DELETE, REFERENCES, INDEX, CREATE TEMPORARY TABLES, LOCK TABLES, ' +
  'CREATE VIEW, CREATE ROUTINE, ALTER ROUTINE, EXECUTE, TRIGGER, SHOW DATABASES, CREATE ROLE, ' +
  'DROP ROLE, SHOW_ROUTINE, BACKUP_ADMIN, FLUSH_TABLES, FLUSH_PRIVILEGES, SET_ANY_DEFINER, ' +
  'ALLOW_NONEXISTENT_DEFINER, ROLE_ADMIN, REPLICATION_APPLIER, SESSION_VARIABLES_ADMIN, ' +
  'SYSTEM_USER ON *.* ' +
  `TO '${USERS.operator}'@'%' WITH GRANT OPTION;`;

/** The operator may grant these privileges to other accounts: see gateway/procedures/. */
const OWN_DATABASE = [`ALL ON ${OPERATOR_DATABASE}.*`, `GRANT OPTION ON ${OPERATOR_DATABASE}.*`];

/** The tables that time-zones.ts and `mysql_tzinfo_to_sql` populate. */
const TIME_ZONE_TABLES = ['', '_leap_second', '_name', '_transition', '_transition_type'].map(
  (suffix) => `mysql.time_zone${suffix}`,
);

const GRANTS: Readonly<Record<keyof typeof USERS, readonly string[]>> = {
  operator: [
    `${OPERATOR_PRIVILEGES} ON *.*`,
    `ALL ON ${DATABASE}.*`,
    'EXECUTE ON sys.*',
    ...OWN_DATABASE,
  ],
  replication: [
    // SYSTEM_USER prevents users without that privilege from altering or dropping this account.
    'REPLICATION SLAVE, CONNECTION_ADMIN, BACKUP_ADMIN, SYSTEM_USER ON *.*',
    // Needed to verify backups. TRIGGER and EVENT are included because MySQL hides triggers and
    // scheduled events from accounts without these privileges.
    'SELECT, SHOW VIEW, SHOW_ROUTINE, TRIGGER, EVENT ON *.*',
  ],
  service: [
    'REPLICATION CLIENT ON *.*',
    `SELECT, INSERT, UPDATE, DELETE, EXECUTE ON ${DATABASE}.*`,
    `SELECT ON ${OPERATOR_DATABASE}.*`,
    ...replicationTables([
      'connection_status',
      'connection_configuration',
      'applier_status',
      'applier_status_by_coordinator',
      'applier_status_by_worker',
    ]),
  ],
  migration: [
    `ALL ON ${DATABASE}.*`,
    `SELECT ON ${OPERATOR_DATABASE}.*`,
    ...TIME_ZONE_TABLES.map((table) => `SELECT, INSERT ON ${table}`),
    // Lets `holdfast mysql` connect on the admin port when max_connections is reached.
    'SERVICE_CONNECTION_ADMIN ON *.*',
  ],
  supervisor: [
    'SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, SERVICE_CONNECTION_ADMIN, PROCESS, ' +
      'SYSTEM_USER, REPLICATION CLIENT ON *.*',
    // For the pod's readiness check.
    ...replicationTables([
      'connection_status',
      'connection_configuration',
      'applier_status',
      'applier_status_by_worker',
    ]),
    // Lets rewind.sh read the user variables in which the operator requests the rollback of a
    // crashed primary.
    'SELECT ON performance_schema.user_variables_by_thread',
  ],
};

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;

const grantsTo = (account: keyof typeof USERS, grants: readonly string[]): readonly string[] =>
  grants.map((grant) => `GRANT ${grant} TO ${quoted(USERS[account])}@'%';`);

const ROOT = "'root'@'localhost'";
const NETWORK_ACCOUNTS = Object.values(USERS)
  .map((user) => `${quoted(user)}@'%'`)
  .join(', ');

const UNSAFE_PRIVILEGES = [
  // Each of these allows `SET sql_log_bin = 0`, with which a default mysqldump file begins.
  'SUPER',
  'SYSTEM_VARIABLES_ADMIN',
  'SESSION_VARIABLES_ADMIN',
  // Allows changing or dropping the accounts that a failover needs.
  'SYSTEM_USER',
  // Allows attaching an outside replica. A failover can lose the commits that only such a replica
  // has acknowledged.
  'REPLICATION SLAVE',
  // Allows two unsafe statements. After RESET BINARY LOGS AND GTIDS, MySQL can acknowledge commits
  // that no replica has. RESET REPLICA deletes transactions that a replica has acknowledged but not
  // yet applied.
  'RELOAD',
].join(', ');

const WRITE_PRIVILEGES = 'INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, TRIGGER, CREATE VIEW';

/**
 * Restricts root, so that an SQL dump loaded as root cannot bypass replication: a statement that
 * tries to do so fails. root can disable binary logging only after `SET ROLE ALL`. root can never
 * overwrite the grant tables or the operator's record of the current primary.
 */
const ROOT_GRANTS = [
  `GRANT ALL ON *.* TO ${ROOT} WITH GRANT OPTION;`,
  `CREATE ROLE IF NOT EXISTS ${UNSAFE_ROLE};`,
  `GRANT ${UNSAFE_PRIVILEGES} ON *.* TO ${UNSAFE_ROLE} WITH GRANT OPTION;`,
  `GRANT ${UNSAFE_ROLE} TO ${ROOT};`,
  `ALTER USER ${ROOT} DEFAULT ROLE NONE;`,
  `REVOKE ${UNSAFE_PRIVILEGES} ON *.* FROM ${ROOT};`,
  ...['mysql', OPERATOR_DATABASE].map(
    (schema) => `REVOKE ${WRITE_PRIVILEGES} ON ${schema}.* FROM ${ROOT};`,
  ),
  ...TIME_ZONE_TABLES.map((table) => `GRANT INSERT, DELETE, DROP, ALTER ON ${table} TO ${ROOT};`),
];

const MONITOR = `'${MONITOR_USER}'@'${LOOPBACK}'`;

/**
 * Builds the statements that create the account of mysqld_exporter, after {@link accountStatements}.
 * It can neither read nor lock a table, and `offline_mode` disconnects it like any client.
 */
export const monitorStatements = (password: string): string =>
  [
    `CREATE USER ${MONITOR} IDENTIFIED BY ${quoted(password)} WITH MAX_USER_CONNECTIONS 6 PASSWORD EXPIRE NEVER;`,
    // SYSTEM_USER prevents administrators from altering the account. That statement would stop
    // replication on a member that lacks it.
    `GRANT PROCESS, REPLICATION CLIENT, SYSTEM_USER ON *.* TO ${MONITOR};`,
  ].join('\n');

/** The `--init-file` for initializing a data directory. It leaves no account that can log in. */
export const NO_ACCOUNTS = `DROP USER ${ROOT};`;

/**
 * Builds the statement that sets the TLS requirement of holdfast's accounts. root is excluded,
 * because its Unix socket connections would not satisfy `REQUIRE SSL`.
 */
export function requirementStatement(requirement: 'SSL' | 'NONE'): string {
  return `ALTER USER ${NETWORK_ACCOUNTS} REQUIRE ${requirement}`;
}

/**
 * Builds the statements for `init_file` that create missing accounts and grant all their privileges:
 * a new data directory has no accounts, and one from an older release may lack privileges.
 * @param requirement the statement that sets the accounts' TLS requirement. The default removes it,
 * so that a member without TLS can open a backup that was taken on Kubernetes
 */
export function accountStatements(
  passwords: Passwords,
  requirement = `${requirementStatement('NONE')};`,
): string {
  const create = (account: string, password: string): string =>
    `CREATE USER IF NOT EXISTS ${account} IDENTIFIED BY ${quoted(password)};`;
  const users = Object.entries(USERS) as readonly [keyof typeof USERS, string][];
  return [
    create(ROOT, passwords.root),
    ...ROOT_GRANTS,
    ...users.flatMap(([account, user]) => [
      create(`${quoted(user)}@'%'`, passwords[account]),
      ...grantsTo(account, GRANTS[account]),
    ]),
    PROVISIONING_GRANT,
    // It may be left from an earlier start, or be cloned from another member.
    `DROP USER IF EXISTS ${MONITOR};`,
    // Otherwise default_password_lifetime would one day stop replication and failovers.
    `ALTER USER ${ROOT}, ${NETWORK_ACCOUNTS} PASSWORD EXPIRE NEVER;`,
    requirement,
  ].join('\n');
}
