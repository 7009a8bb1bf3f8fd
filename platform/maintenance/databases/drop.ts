import { Problem } from '../../../common/errors/problem.ts';
import { accountKey } from '../../../common/mysql/database-names.ts';
import { printable } from '../../../common/terminal/printable.ts';
import type { CredentialStore } from './adapter.ts';
import { requireAccount } from './passwords.ts';
import type { Primary, Query } from './primary.ts';

const DEFINED = [
  ['VIEWS', 'TABLE_SCHEMA', 'TABLE_NAME'],
  ['ROUTINES', 'ROUTINE_SCHEMA', 'ROUTINE_NAME'],
  ['TRIGGERS', 'TRIGGER_SCHEMA', 'TRIGGER_NAME'],
  ['EVENTS', 'EVENT_SCHEMA', 'EVENT_NAME'],
] as const;
const SHOWN = 5;

/** MySQL makes this check too, but not for the operator, which has ALLOW_NONEXISTENT_DEFINER. */
async function refuseDefiner(query: Query, user: string): Promise<void> {
  const names: string[] = [];
  for (const [table, schema, name] of DEFINED) {
    const rows = await query<{ name: string }>(
      `SELECT CONCAT(${schema}, '.', ${name}) AS name FROM information_schema.${table} WHERE DEFINER = ?`,
      [`${user}@%`],
    );
    names.push(...rows.map((row) => row.name));
  }
  if (names.length === 0) return;
  const more = names.length > SHOWN ? ` and ${names.length - SHOWN} more` : '';
  throw new Problem(
    `Cannot drop the account ${user}: it is the definer of ${printable(names.slice(0, SHOWN).join(', '))}${more}, ` +
      'which would stop working. Drop those, or create them again with another definer.',
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * Drops an account and its stored login. The login goes first, so that a retry still finds its key.
 * @throws Problem if the account does not exist, or is the definer of an object
 */
export async function dropAccount(
  { query, read }: Primary,
  { remove }: CredentialStore,
  user: string,
): Promise<void> {
  const { storedWith } = await requireAccount(query, user);
  await refuseDefiner(query, user);
  for (const key of [accountKey(user), storedWith])
    if (key !== null && (await read(key))?.user === user) await remove(key);
  await query("DROP USER ?@'%'", [user]);
}
