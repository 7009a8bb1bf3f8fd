import { literals } from '../../common/sql/quote.ts';
import { blocker, found, type Finding } from '../check/finding.ts';
import { OWN_SESSION_LOCK, type MigrationSession } from '../session.ts';
import { nameOf, type Account, type Catalog } from './accounts.ts';
import { canWrite, isAdministrator, withRoles } from './applications.ts';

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
          `Lock it if it is unused. Otherwise use separate accounts for those databases, include them, ${OR_ONE_WAY}`,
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
    ({ user, host, isLocked }) =>
      user === 'root' && !isLocked && !['localhost', '127.0.0.1', '::1'].includes(host),
  );
  // Use performance_schema, because information_schema shows a session that runs a stored routine
  // under the routine's definer instead of its login.
  const connected =
    await session.query(`SELECT DISTINCT user AS user, db AS db FROM performance_schema.processlist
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
        `Use other accounts for them and for the migration and run ALTER USER ${nameOf(account)} ACCOUNT LOCK, ${OR_ONE_WAY}`,
      ),
    ),
    ...connected.map(({ user, db }) =>
      blocker(
        `A session uses the database ${db} as ${user}, which the way back does not lock.`,
        `End that session. ${OWN_ACCOUNT}`,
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
 * Counts the write statements that root has run on the source server. The count reveals an
 * application that logs in as root too briefly to appear in the process list. Returns 0 if the
 * migration itself logs in as root, so that the migration's own writes are not counted.
 */
export const countRootWrites = async (source: MigrationSession): Promise<number> =>
  Number(
    await source.value(`SELECT IFNULL(SUM(count_star), 0) FROM performance_schema.${STATEMENT_COUNTS}
      WHERE user = 'root' AND CURRENT_USER() NOT LIKE 'root@%'
      AND event_name REGEXP '^statement/(sql/(insert|update|delete|replace|load|call)|com/Execute)'`),
  );

export const ROOT_HAS_WRITTEN = blocker(
  'root has written on the source during the migration, and the way back does not lock it.',
  'If that was an application, give it an account of its own. Then repeat the cutover.',
);
