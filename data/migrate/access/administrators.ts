import { blocker, type Finding, warning } from '../check/finding.ts';
import { type Account, type Catalog, nameOf, withRoles } from './accounts.ts';

/*
 * A migration neither copies nor locks the accounts of administrators. Privileges cannot identify
 * them, because many applications have all privileges too. So apart from well-known names, an
 * account counts only if it is declared with a user attribute on the source.
 */

/** The administrative user names of MySQL, holdfast, Debian and managed services. */
const RESERVED =
  /^(?:root$|mysql\.|holdfast_|debian-sys-maint$|rdsadmin$|cloudsql(?!superuser)|azure_superuser$)/;

export const isAdministrator = (account: Account, { ownUser }: Catalog): boolean =>
  account.isDeclaredAdministrator ||
  RESERVED.test(account.user) ||
  account.user === ownUser ||
  (account.plugin === 'auth_socket' && account.hasGlobalPrivileges);

/** Whether an account has global privileges, directly or through a role. */
export const isServerWide = (account: Account, catalog: Catalog): boolean =>
  withRoles(account, catalog).some((one) => one.hasGlobalPrivileges);

/** The lines of the remedy for an account that is not an application's. */
export const declareAdministrator = (account: Account): readonly string[] => [
  'If no application uses it, declare it administrative, so that it is neither copied nor locked:',
  `ALTER USER ${nameOf(account)} ATTRIBUTE '{"holdfast": "administrator"}';`,
];

const canUnlock = (account: Account, catalog: Catalog): boolean =>
  !account.isLocked && withRoles(account, catalog).some((one) => one.managesAccounts);

/**
 * The accounts that can still manage the source's accounts after a cutover. Those of a managed
 * service, a package or the migration do not count unless they are declared.
 */
export const remainingAdministrators = (catalog: Catalog): readonly Account[] =>
  catalog.accounts.filter(
    (one) =>
      isAdministrator(one, catalog) &&
      canUnlock(one, catalog) &&
      (one.isDeclaredAdministrator || one.user === 'root' || one.plugin === 'auth_socket'),
  );

/**
 * Sessions and statement counts identify only a user name. Objects that the application creates on
 * the cluster could also get the administrator as their definer on the source.
 */
const sharedUserNames = (toLock: readonly Account[], catalog: Catalog): readonly Finding[] =>
  toLock.flatMap((one) => {
    const twin = catalog.accounts.find(
      (other) => other.user === one.user && isAdministrator(other, catalog),
    );
    if (one.isLocked || twin === undefined) return [];
    return blocker(
      `The account ${nameOf(one)} has the user name of the administrator ${nameOf(twin)}, so the way back cannot distinguish them.`,
      declareAdministrator(one),
      'Otherwise give one of them another user name.',
    );
  });

/**
 * Reports the accounts with global privileges that a cutover would lock. It is an error if that
 * leaves no administrator, or if an account to lock has an administrator's user name.
 */
export function lockedAdministrators(
  toLock: readonly Account[],
  catalog: Catalog,
): readonly Finding[] {
  const isNoneLeft = remainingAdministrators(catalog).length === 0;
  const serverWide = toLock
    .filter((one) => !one.isLocked && isServerWide(one, catalog))
    .map((one) => {
      const problem = `The cutover would lock ${nameOf(one)} on the source`;
      return isNoneLeft && canUnlock(one, catalog)
        ? blocker(
            `${problem}, and leave no administrator who can log in.`,
            declareAdministrator(one),
            'Otherwise declare another account that has the CREATE USER privilege.',
          )
        : warning(
            `${problem} until the migration ends, although it has global privileges.`,
            declareAdministrator(one),
          );
    });
  return [...sharedUserNames(toLock, catalog), ...serverWide];
}
