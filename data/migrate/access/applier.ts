import { createHmac } from 'node:crypto';
import { FOLLOW_DATABASE, FOLLOWER_USER } from '../../../common/names.ts';
import { quoted } from '../../../common/sql/quote.ts';
import { Unavailable } from '../errors.ts';
import { clusterServer, type Server } from '../server.ts';
import { lockAccounts, openBounded } from './ledger.ts';

/**
 * The global privileges of the account that applies the source's changes to the cluster. None
 * bypasses `read_only` or `offline_mode`. SYSTEM_USER is needed for objects whose definer is root.
 */
const GLOBAL = `REPLICATION_APPLIER, SESSION_VARIABLES_ADMIN, SET_ANY_DEFINER,
  ALLOW_NONEXISTENT_DEFINER, SHOW_ROUTINE, REPLICATION SLAVE, REPLICATION CLIENT, SYSTEM_USER`;

/**
 * Creates the account with which the migration writes the source's data to the cluster. Like an
 * application account, this account cannot write to a demoted primary.
 */
export async function applierOn(
  cluster: Server,
  databases: readonly string[],
  signal: AbortSignal,
): Promise<Server> {
  const operator = (await cluster.access())?.login;
  if (operator === undefined) throw new Unavailable('The cluster has no primary');
  // Derive the password from the operator's password, so that all processes compute the same value
  // and no extra secret is needed.
  const password = createHmac('sha256', operator.password ?? '')
    .update(FOLLOWER_USER)
    .digest('base64');
  const login = `${FOLLOWER_USER} IDENTIFIED BY '${password}' REQUIRE ${operator.ssl ? 'SSL' : 'NONE'}`;
  using stack = new DisposableStack();
  const session = await lockAccounts(await openBounded(cluster, stack, signal));
  for (const sql of [
    `CREATE USER IF NOT EXISTS ${login}`,
    // Every call sets the same password, which a password reuse policy would refuse.
    `ALTER USER ${login} PASSWORD EXPIRE NEVER PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY`,
    `GRANT ${GLOBAL} ON *.* TO ${FOLLOWER_USER}`,
    `GRANT SELECT (User) ON mysql.user TO ${FOLLOWER_USER}`,
    ...[...databases, FOLLOW_DATABASE].map(
      (name) => `GRANT ALL ON ${quoted(name)}.* TO ${FOLLOWER_USER}`,
    ),
  ]) {
    await session.query(sql);
    await session.confirm();
  }
  return clusterServer(async () => {
    const access = await cluster.access();
    return access && { ...access, login: { ...access.login, user: FOLLOWER_USER, password } };
  });
}
