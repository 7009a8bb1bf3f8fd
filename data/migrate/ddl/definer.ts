import { findWords } from '../../../common/sql/dump-tokens.ts';
import { literal } from '../../../common/sql/quote.ts';
import { definersIn, parseName } from '../access/accounts.ts';
import { INTERNAL } from '../access/applications.ts';
import { ACCESS } from '../access/ledger.ts';
import type { MigrationSession } from '../session.ts';
import type { Ddl } from './classify.ts';
import { wordsOf } from './statement.ts';

/**
 * Whether the statement is an ALTER EVENT that makes the current user the definer without naming
 * that user in the logged SQL.
 */
export const hasImplicitDefiner = ({ head }: Ddl): boolean =>
  /^ALTER (?:EVENT|DEFINER = CURRENT_USER )/.test(wordsOf(head));

function definingUser(ddl: Ddl): string | undefined {
  const { head, statement } = ddl;
  if (hasImplicitDefiner(ddl)) return statement.query.invoker[0];
  const at = findWords(head, 'DEFINER =');
  if (at === -1) return undefined;
  if (/^['"].*\\/s.test(head[at + 2]?.text ?? ''))
    statement.refuse('its definer has an escape sequence. Write the name in backticks');
  return statement.nameOf(head[at + 2]);
}

/** Whether the user name belongs to a cluster account that is not part of this migration. */
export async function isForeign(cluster: MigrationSession, user: string): Promise<boolean> {
  if (INTERNAL.test(user)) return true;
  // Read the list of migrated accounts. The list exists whenever DDL is applied, because it is
  // stored before replication starts and removed only after replication ends.
  const ledger = (await ACCESS.read(cluster))?.value;
  if (ledger === undefined || user === 'root' || ledger.users.includes(user)) return false;
  const accounts = await cluster.query(`SELECT User FROM mysql.user WHERE User = ${literal(user)}`);
  if (accounts.length === 0) return false;
  // Allow the account if it is already the definer of an object in the migrated databases. An
  // earlier migration may have created it as a locked account, only to serve as that definer.
  const definers = await cluster.query<{ name: string }>(definersIn(ledger.databases));
  return !definers.some(({ name }) => parseName(name).user === user);
}

/**
 * Rejects DDL whose definer is a cluster account outside this migration, because the created object
 * could immediately use that account's privileges.
 * @throws Broken if the definer is such an account
 */
export async function refuseForeignDefiner(destination: MigrationSession, ddl: Ddl): Promise<void> {
  const user = destination.server.kind === 'cluster' ? definingUser(ddl) : undefined;
  if (user !== undefined && (await isForeign(destination, user)))
    ddl.statement.refuse(
      `its definer ${user} is one of the cluster's own accounts. Use the application's account as the definer`,
    );
}
