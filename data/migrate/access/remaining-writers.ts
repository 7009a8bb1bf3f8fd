import { literals } from '../../../common/sql/quote.ts';
import { blocker, found, type Finding } from '../check/finding.ts';
import { OWN_SESSION_LOCK, type MigrationSession } from '../session.ts';
import { nameOf, withRoles, type Account, type Catalog } from './accounts.ts';
import { declareAdministrator, isAdministrator, isServerWide } from './administrators.ts';
import { canWrite } from './applications.ts';

/*
 * With `--way-back`, changes are replicated back to the old server after a cutover, so that server
 * cannot be read-only. Only account locks then keep applications from writing to it. These checks
 * find writers that the account locks would miss.
 */

const OR_ONE_WAY = 'or migrate without a way back.';
const OWN_ACCOUNT = `Give the application an account of its own, ${OR_ONE_WAY}`;

export const STATEMENT_COUNTS = 'events_statements_summary_by_user_by_event_name';

/**
 * Returns the non-administrator accounts that can write to the migrated databases, and so must be
 * locked. Accounts with the same user name and another host are included, because a grant for one
 * host can apply to the others.
 */
export function writersIn(catalog: Catalog): readonly Account[] {
  const ordinary = catalog.accounts.filter((one) => !isAdministrator(one, catalog));
  const users = new Set(ordinary.filter((one) => canWrite(one, catalog)).map(({ user }) => user));
  return ordinary.filter(({ user }) => users.has(user));
}

export const sharedAmong = (accounts: readonly Account[], catalog: Catalog): readonly Finding[] =>
  accounts.flatMap((account) => {
    const others = new Set(withRoles(account, catalog).flatMap((one) => one.otherDatabases));
    return found(
      others.size > 0 &&
        !account.isLocked &&
        blocker(
          `The way back must lock the account ${nameOf(account)}, but it also has privileges on ${[...others].join(', ')}.`,
          isServerWide(account, catalog)
            ? declareAdministrator(account)
            : ['If it is unused, lock it:', `ALTER USER ${nameOf(account)} ACCOUNT LOCK;`],
          `Otherwise use separate accounts for those databases, include them, ${OR_ONE_WAY}`,
        ),
    );
  });

export async function unclosableOnSource(
  session: MigrationSession,
  catalog: Catalog,
  databases: readonly string[],
): Promise<readonly Finding[]> {
  const writers = catalog.accounts.filter((one) => canWrite(one, catalog));
  const administrators = writers.filter((one) => isAdministrator(one, catalog));
  const remote = administrators.filter(
    ({ user, host, isLocked, isDeclaredAdministrator }) =>
      user === 'root' &&
      !isLocked &&
      !isDeclaredAdministrator &&
      !['localhost', '127.0.0.1', '::1'].includes(host),
  );
  // Use performance_schema, because information_schema shows a session that runs a stored routine
  // under the routine's definer instead of its login.
  const connected =
    await session.query(`SELECT id AS id, user AS user, db AS db FROM performance_schema.processlist
    WHERE db IN ${literals(databases)} AND user IN ${literals(administrators.map(({ user }) => user))}
    AND command <> 'Connect' AND IS_FREE_LOCK(CONCAT('${OWN_SESSION_LOCK}', id))`);
  return found(
    (await session.value('SELECT @@performance_schema')) !== '1' &&
      blocker(
        "The source's Performance Schema is off, so the way back cannot find all sessions of the accounts that it locks.",
        `Restart it with performance_schema = ON, ${OR_ONE_WAY}`,
      ),
    ...sharedAmong(writersIn(catalog), catalog),
    ...remote.map((account) =>
      blocker(
        `Applications could write to the old server as ${nameOf(account)}, which the way back does not lock.`,
        declareAdministrator(account),
        `Otherwise give the application an account of its own first, ${OR_ONE_WAY}`,
      ),
    ),
    ...connected.map(({ id, user, db }) =>
      blocker(
        `A session uses the database ${db} as ${user}, which the way back does not lock.`,
        `If that is an application, give it an account of its own, ${OR_ONE_WAY} Otherwise end the session:`,
        `KILL ${id};`,
      ),
    ),
    writers.length === administrators.length &&
      blocker(
        'Only administrative accounts can write to the chosen databases, and the way back does not lock them.',
        OWN_ACCOUNT,
      ),
  );
}

/**
 * Counts the write statements that root and the declared administrators have run on the source. The
 * count reveals an application that logs in as one of them too briefly to appear in the process
 * list. The migration's own writes are not counted.
 */
export async function administratorWrites(
  source: MigrationSession,
  catalog: Catalog,
): Promise<{ readonly count: number; readonly finding: Finding }> {
  const users = catalog.accounts
    .filter((one) => (one.user === 'root' || one.isDeclaredAdministrator) && canWrite(one, catalog))
    .map(({ user }) => user)
    .filter((user) => user !== catalog.ownUser);
  const rows = await source.query<Record<'user' | 'writes', string>>(
    `SELECT user AS user, SUM(count_star) AS writes FROM performance_schema.${STATEMENT_COUNTS}
      WHERE user IN ${literals(users)} AND count_star > 0
      AND event_name REGEXP '^statement/(sql/(insert|update|delete|replace|load|call)|com/Execute)'
      GROUP BY 1 ORDER BY 1`,
  );
  return {
    count: rows.reduce((sum, { writes }) => sum + Number(writes), 0),
    finding: blocker(
      `${rows.map(({ user }) => user).join(' or ')} has written on the source during the migration, and the way back does not lock it.`,
      'If that was an application, give it an account of its own. Then repeat the cutover.',
    ),
  };
}
