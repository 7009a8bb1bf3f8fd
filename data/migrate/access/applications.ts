import { isSame, PLUGIN, withRoles, type Account, type Catalog } from './accounts.ts';
import { isAdministrator } from './administrators.ts';
import { allowsDataChanges } from './privileges.ts';

/*
 * Pure functions that decide which accounts are migrated. The gateway accepts only `USER@'%'`, so
 * all accounts with the same user name are merged into that account. MySQL resolves a definer like
 * a login, so the definer `app@localhost` then matches `app@'%'`.
 */

export const canWrite = (account: Account, catalog: Catalog): boolean =>
  withRoles(account, catalog).some(({ grants }) =>
    grants.some(({ privileges }) => privileges.some(allowsDataChanges)),
  );

/** The merged account that represents one user name on the cluster. */
export interface Application extends Omit<Account, 'otherDatabases'> {
  /** The original accounts that are merged into this one. */
  readonly accounts: readonly Account[];
  /** The accounts of this user name that deny their hosts access, which one account cannot. */
  readonly excluded: readonly Account[];
  /**
   * Whether this is a locked placeholder for an administrator account, needed only as a definer.
   */
  readonly isStandIn: boolean;
}

export const INTERNAL = /^(?:mysql\.|holdfast_)/;
export const ROOT = { user: 'root', host: 'localhost' };

/** The user names that have privileges on the databases, or define objects in them. */
export function applicationsIn(catalog: Catalog): readonly Application[] {
  const definers = catalog.definers.filter(
    (name) => !isSame(name, ROOT) && !INTERNAL.test(name.user),
  );
  const isDefiner = (account: Account): boolean => definers.some((name) => isSame(name, account));
  const chosen = catalog.accounts.filter(
    (account) =>
      isDefiner(account) ||
      (account.host === '%' && definers.some(({ user }) => user === account.user)) ||
      (!isAdministrator(account, catalog) &&
        withRoles(account, catalog).some(({ grants }) => grants.length > 0)),
  );
  return [...Map.groupBy(chosen, ({ user }) => user).values()].map((all) => {
    const logins = all.filter((one) => !one.isLocked && !isAdministrator(one, catalog));
    const accounts = logins.length > 0 ? [...new Set([...logins, ...all.filter(isDefiner)])] : all;
    const [first] = accounts as [Account];
    const isStandIn = isAdministrator(first, catalog);
    const hashes = (logins.length > 0 ? logins : [first])
      .filter(({ plugin }) => plugin === PLUGIN)
      .flatMap((one) => one.hashes);
    return {
      ...first,
      host: '%',
      accounts,
      excluded: catalog.accounts.filter((one) => one.user === first.user && !logins.includes(one)),
      isStandIn,
      isLocked: logins.length === 0,
      hashes: isStandIn ? [] : [...new Set(hashes)],
      tls: accounts.some(({ tls }) => tls !== '') ? 'ANY' : '',
      roles: first.roles.filter((role) => chosen.some((one) => isSame(one, role))),
    };
  });
}
