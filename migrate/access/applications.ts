import { blocker, found, warning, type Finding } from '../check/finding.ts';
import { isSame, nameOf, type Account, type Catalog } from './accounts.ts';
import { allowsWrites } from './privileges.ts';

/*
 * Pure functions that decide which accounts are migrated. The gateway accepts only `USER@'%'`, so
 * all accounts with the same user name are merged into that account. MySQL resolves a definer like
 * a login, so the definer `app@localhost` then matches `app@'%'`.
 */

export const PLUGIN = 'caching_sha2_password';

/** The administrative user names of MySQL, holdfast, Debian and managed services. */
const RESERVED =
  /^(?:root$|mysql\.|holdfast_|debian-sys-maint$|rdsadmin$|cloudsql(?!superuser)|azure_superuser$)/;

export const isAdministrator = (
  { user, plugin, hasGlobalPrivileges }: Account,
  { ownUser }: Catalog,
): boolean =>
  RESERVED.test(user) || user === ownUser || (plugin === 'auth_socket' && hasGlobalPrivileges);

/** The account, and all roles that it can activate. */
export function withRoles(account: Account, { accounts }: Catalog): readonly Account[] {
  const reached = new Set([account]);
  for (const { roles } of reached)
    for (const role of accounts.filter((one) => roles.some((name) => isSame(name, one))))
      reached.add(role);
  return [...reached];
}

export const canWrite = (account: Account, catalog: Catalog): boolean =>
  withRoles(account, catalog).some(({ grants }) =>
    grants.some(({ privileges }) => privileges.some(allowsWrites)),
  );

/** The merged account that represents one user name on the cluster. */
export interface Application extends Omit<Account, 'otherDatabases'> {
  /** The original accounts that are merged into this one. */
  readonly accounts: readonly Account[];
  /**
   * Whether this is a locked placeholder for an administrator account, needed only as a definer.
   */
  readonly isStandIn: boolean;
}

export const INTERNAL = /^(?:mysql\.|holdfast_)/;
const ROOT = { user: 'root', host: 'localhost' };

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
    const hashes = (logins.length > 0 ? logins : [first]).flatMap((one) => one.hashes);
    return {
      ...first,
      host: '%',
      accounts,
      isStandIn,
      isLocked: logins.length === 0,
      hashes: isStandIn || first.plugin !== PLUGIN ? [] : [...new Set(hashes)],
      tls: accounts.some(({ tls }) => tls !== '') ? 'ANY' : '',
      roles: first.roles.filter((role) => chosen.some((one) => isSame(one, role))),
    };
  });
}

const privilegesOf = ({ grants, roles }: Account): string =>
  [
    ...grants.flatMap(({ key, privileges }) => privileges.map((name) => name + key)),
    ...roles.map(nameOf),
  ]
    .toSorted()
    .join();

function loginFindings(account: Account, hasTls: boolean): readonly Finding[] {
  const { user, host, plugin, hashes, tls, hasGlobalPrivileges } = account;
  const name = nameOf(account);
  const setPassword = `Run ALTER USER ${name} IDENTIFIED WITH ${PLUGIN} BY 'PASSWORD', or lock the account if it is unused.`;
  return found(
    user === '' && blocker(`The gateway cannot admit the anonymous account ${name}.`, 'Drop it.'),
    plugin !== PLUGIN &&
      blocker(
        `The account ${name} uses ${plugin}, which the cluster does not support.`,
        setPassword,
      ),
    plugin === PLUGIN &&
      hashes.includes('') &&
      host !== '%' &&
      blocker(
        `The account ${name} has no password, and the gateway would admit it from any host.`,
        setPassword,
      ),
    ['X509', 'SPECIFIED'].includes(tls) &&
      blocker(
        `The account ${name} requires a client certificate or a cipher, which the gateway cannot verify.`,
        `Run ALTER USER ${name} REQUIRE SSL.`,
      ),
    tls === 'ANY' &&
      !hasTls &&
      warning(
        `The account ${name} loses REQUIRE SSL, because local members have no TLS.`,
        'Require TLS in the application.',
      ),
    host !== '%' &&
      warning(
        `The account ${name} becomes ${nameOf({ user, host: '%' })}, because members see only the gateway's address.`,
        'Restrict access to the gateway with a firewall or a NetworkPolicy.',
      ),
    hasGlobalPrivileges &&
      warning(
        `The account ${name} has global privileges. It keeps only those on the chosen databases.`,
        'For administration, use npx holdfast account create.',
      ),
  );
}

/**
 * Reports anything that would make an application's account behave differently on the cluster than
 * on the source.
 */
export function findingsFor(
  { accounts, hashes, isStandIn }: Application,
  hasTls: boolean,
): readonly Finding[] {
  if (isStandIn) return [];
  const merged = `The accounts ${accounts.map(nameOf).join(', ')} must become one for the gateway`;
  return found(
    ...accounts.filter(({ isLocked }) => !isLocked).flatMap((one) => loginFindings(one, hasTls)),
    new Set(accounts.map(privilegesOf)).size > 1 &&
      blocker(
        `${merged}, but their privileges differ.`,
        'Give them the same grants, or rename or drop all but one.',
      ),
    (hashes.length > 2 || (hashes.length === 2 && hashes.includes(''))) &&
      blocker(
        `${merged}, which can keep only two nonempty password hashes.`,
        'Lock those that are unused, or give them one hash with ALTER USER … IDENTIFIED WITH … AS.',
      ),
  );
}

/**
 * Reports the accounts that cannot be migrated to a server because their user names already exist
 * there.
 * @param where the server's name in messages, such as `the cluster`
 */
export const collisions = (
  wanted: readonly Application[],
  { accounts }: Catalog,
  where: string,
): readonly Finding[] =>
  wanted
    .filter(({ user, isStandIn }) =>
      accounts.some(
        (one) => one.user === user && !(isStandIn && (one.isLocked || isSame(one, ROOT))),
      ),
    )
    .map(({ user }) =>
      blocker(
        `The user name ${user} already exists on ${where}.`,
        'Rename or drop the account on one side.',
      ),
    );

const REDEFINE = "Recreate them with the application's account as their definer.";

/**
 * Reports stored objects whose DEFINER is a reserved account, a missing account or root.
 * @param foreign the cluster's accounts that are not part of the migration
 */
export const definerFindings = (
  { definers, accounts: all }: Catalog,
  foreign: readonly Account[],
): readonly Finding[] =>
  definers.flatMap((definer) => {
    const { user, host } = definer;
    const objects = `Stored objects have the definer ${nameOf(definer)}`;
    return found(
      INTERNAL.test(user) && blocker(`${objects}, which is reserved on the cluster.`, REDEFINE),
      user === 'root' &&
        host === 'localhost' &&
        warning(`${objects}, and will run with the privileges of the cluster's root.`, REDEFINE),
      !all.some((one) => one.user === user) &&
        (user !== 'root' && foreign.some((one) => one.user === user)
          ? blocker(`${objects}, which exists only on the cluster.`, REDEFINE)
          : warning(`${objects}, which does not exist.`, REDEFINE)),
    );
  });
