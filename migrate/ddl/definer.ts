import { findWords } from '../../common/sql/dump-tokens.ts';
import { literal } from '../../common/sql/quote.ts';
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
async function isForeign(cluster: MigrationSession, user: string): Promise<boolean> {
  if (INTERNAL.test(user)) return true;
  // Read the list of migrated accounts. A migration stores it before replication starts and removes
  // it afterward, so it exists whenever DDL is applied.
  const ledger = (await ACCESS.read(cluster))?.value;
  if (ledger === undefined || user === 'root' || ledger.users.includes(user)) return false;
  const accounts = await cluster.query(`SELECT User FROM mysql.user WHERE User = ${literal(user)}`);
  if (accounts.length === 0) return false;
  // Allow a definer that objects in the migrated databases already use: it may be a locked
  // placeholder account from an earlier migration.
  const definers = await cluster.query<{ name: string }>(definersIn(ledger.databases));
  return !definers.some(({ name }) => parseName(name).user === user);
}

/**
 * Rejects an unrelated cluster account as a definer, because the object could use that account's
 * privileges as soon as it exists.
 * @throws Broken
 */
export async function refuseForeignDefiner(destination: MigrationSession, ddl: Ddl): Promise<void> {
  const user = destination.server.kind === 'cluster' ? definingUser(ddl) : undefined;
  if (user !== undefined && (await isForeign(destination, user)))
    ddl.statement.refuse(
      `its definer ${user} is one of the cluster's own accounts. Use the application's account as the definer`,
    );
}
