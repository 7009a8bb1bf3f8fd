import { setTimeout as sleep } from 'node:timers/promises';
import { literals } from '../../../common/sql/quote.ts';
import { refuse } from '../check/finding.ts';
import { Unavailable } from '../errors.ts';
import { processList, type ListedSession } from '../process-list.ts';
import {
  isSame,
  nameOf,
  readCatalog,
  type Account,
  type AccountName,
  type Catalog,
} from './accounts.ts';
import { isAdministrator } from './administrators.ts';
import { indirectWriters } from './indirect-writes.ts';
import type { Target } from './ledger.ts';
import { allowsWrites } from './privileges.ts';
import { sharedAmong, unclosableOnSource, writersIn } from './remaining-writers.ts';

const ER_NO_SUCH_THREAD = 1094;
/**
 * Timeout for sessions to end. It exceeds the default `connect_timeout`, which bounds pending
 * logins.
 */
const DISCONNECT_TIMEOUT_MS = 15_000;

export async function closeSource(target: Target): Promise<void> {
  const { session, databases } = target;
  const catalog = await readCatalog(session, databases);
  refuse(await unclosableOnSource(session, catalog, databases));
  refuse(await indirectWriters(session, databases));
  await lockOut(target, catalog, writersIn(catalog));
}

/**
 * Locks accounts on the source and kills their sessions, including those of accounts that were
 * already locked.
 */
export async function lockOut(
  target: Target,
  catalog: Catalog,
  accounts: readonly Account[],
): Promise<void> {
  if (accounts.length === 0) return;
  refuse(sharedAmong(accounts, catalog));
  const locked = accounts.filter(({ isLocked }) => !isLocked);
  await target.ledger.close('source', { locked });
  await setLock(target, locked, 'LOCK');
  await disconnect(target, accounts);
}

/**
 * Locks the migrated accounts on the cluster. Other application accounts only lose their write
 * privileges on the migrated databases, so they stay usable elsewhere.
 */
export async function closeCluster(target: Target): Promise<void> {
  const { ledger, session, databases } = target;
  const { users } = ledger.entries;
  const migrated = users.filter((user) => user !== 'root').map((user) => ({ user, host: '%' }));
  await ledger.close('cluster', {});
  await setLock(target, migrated, 'LOCK');
  // Revoke in two passes, because an account may have a privilege both on the database and
  // globally. The first REVOKE removes the database-level privilege, and only the second restricts
  // the global one.
  for (let pass = 0; pass < 2; pass += 1) {
    const catalog = await readCatalog(session, databases);
    const revoked = catalog.accounts
      .filter(
        (one) => !migrated.some((name) => isSame(name, one)) && !isAdministrator(one, catalog),
      )
      .flatMap(({ user, host, grants }) =>
        grants.toReversed().flatMap(({ on, privileges }) => {
          const writes = privileges.filter(allowsWrites);
          return writes.length === 0 ? [] : { user, host, what: `${writes.join(', ')} ON ${on}` };
        }),
      );
    await ledger.close('cluster', { revoked });
    for (const one of revoked)
      await ledger.change(session, `REVOKE ${one.what} FROM ${nameOf(one)}`);
  }
  await disconnect(target, [...migrated, ...(ledger.entries.cluster?.revoked ?? [])]);
}

export async function setLock(
  { ledger, session }: Target,
  accounts: readonly AccountName[],
  state: 'LOCK' | 'UNLOCK',
): Promise<void> {
  const names = [...new Set(accounts.map(nameOf))].join(', ');
  if (names !== '') await ledger.change(session, `ALTER USER IF EXISTS ${names} ACCOUNT ${state}`);
}

/**
 * Kills running scheduled events and the accounts' sessions, because ACCOUNT LOCK and REVOKE end
 * neither. A login in progress may already have passed MySQL's account lock check, so the process
 * list is polled until that login shows its user name.
 */
export async function disconnect(
  { ledger, session, databases, signal }: Target,
  accounts: readonly AccountName[],
): Promise<void> {
  const users = accounts.map(({ user }) => user);
  const list = async (): Promise<readonly ListedSession[]> => {
    const sessions = await processList(session);
    // Also search performance_schema. While a session runs a stored routine, the process list shows
    // the routine's definer instead of the session's user.
    const logins = await session.query(`SELECT id AS id FROM performance_schema.processlist
      WHERE CAST(user AS BINARY) IN ${literals(users)}`);
    const loggedIn = new Set(logins.map(({ id }) => id));
    return sessions.filter(
      ({ id, user, command, database }) =>
        users.includes(user) ||
        user === 'unauthenticated user' ||
        loggedIn.has(id) ||
        (command === 'Connect' && databases.includes(database)),
    );
  };
  const deadline = performance.now() + DISCONNECT_TIMEOUT_MS;
  let left = await list();
  const ids = new Set(left.map(({ id }) => id));
  while (left.length > 0) {
    if (performance.now() > deadline)
      throw new Unavailable(
        `The sessions ${left.map(({ id }) => id).join(', ')} on the ${session.server.kind} have not ended`,
      );
    for (const { id, user } of left)
      if (user !== 'unauthenticated user')
        await ledger.change(session, `KILL ${Number(id)}`, [ER_NO_SUCH_THREAD]);
    await sleep(20, undefined, { signal });
    left = (await list()).filter(({ id }) => ids.has(id));
  }
}
