import { shellWord } from '../../../common/terminal/shell-word.ts';
import { blocker, found, warning, type Finding } from '../check/finding.ts';
import { isSame, nameOf, PLUGIN, type Account, type Catalog } from './accounts.ts';
import { declareAdministrator } from './administrators.ts';
import { type Application, INTERNAL, ROOT } from './applications.ts';

/* Reports the accounts that cannot be copied, or that would behave differently on the cluster. */

const CONVERTIBLE = new Set(['mysql_native_password', 'sha256_password']);

const namesOf = (accounts: readonly Account[]): string => accounts.map(nameOf).join(', ');

const supplyPassword = (user: string): string =>
  `Add --account-password ${shellWord(user)} to migrate check and start. It verifies the current password, and changes nothing on the source.`;

const setPassword = (accounts: readonly Account[]): readonly string[] =>
  accounts.map((one) => `ALTER USER ${nameOf(one)} IDENTIFIED WITH ${PLUGIN} BY 'PASSWORD';`);

const NEW_PASSWORD = 'Give it a password, and configure its clients with that:';

/** @param logins the unlocked accounts of one user name */
function pluginFindings(user: string, logins: readonly Account[]): readonly Finding[] {
  const converted = logins.filter(({ convertedFrom }) => convertedFrom !== undefined);
  const unsupported = Map.groupBy(
    logins.filter(({ plugin }) => plugin !== PLUGIN),
    ({ plugin }) => plugin,
  );
  return found(
    ...[...unsupported].map(([plugin, accounts]) => {
      const canConvert =
        CONVERTIBLE.has(plugin) && accounts.every(({ hashes }) => !hashes.includes(''));
      return blocker(
        `The account ${namesOf(accounts)} uses ${plugin}, which the cluster does not support.`,
        canConvert ? supplyPassword(user) : [NEW_PASSWORD, ...setPassword(accounts)],
        canConvert && new Set(accounts.flatMap(({ hashes }) => hashes)).size > 1
          ? 'If it has two passwords, repeat the option.'
          : [],
        accounts.filter((one) => one.hasGlobalPrivileges).flatMap(declareAdministrator),
      );
    }),
    converted.length > 0 &&
      warning(
        `The user ${user} changes from ${converted[0]?.convertedFrom} to ${PLUGIN}. Its clients must support that, and use TLS or allow public key retrieval.`,
        'To try them before the cutover, make the same change on the source, with the current password:',
        setPassword(converted),
      ),
  );
}

function loginFindings(account: Account, hasTls: boolean): readonly Finding[] {
  const { user, host, plugin, hashes, tls, hasGlobalPrivileges } = account;
  const name = nameOf(account);
  if (user === '')
    return [
      blocker(`The gateway cannot admit the anonymous account ${name}.`, `DROP USER ${name};`),
    ];
  return found(
    plugin === PLUGIN &&
      hashes.includes('') &&
      host !== '%' &&
      blocker(
        `The account ${name} has no password, and the gateway would admit it from any host.`,
        NEW_PASSWORD,
        setPassword([account]),
      ),
    ['X509', 'SPECIFIED'].includes(tls) &&
      blocker(
        `The account ${name} requires a client certificate or a cipher, which the gateway cannot verify.`,
        'To rely on its password and on encryption alone, run:',
        `ALTER USER ${name} REQUIRE SSL;`,
      ),
    tls === 'ANY' &&
      !hasTls &&
      warning(
        `The account ${name} loses REQUIRE SSL, because local members have no TLS. Only its clients can require TLS.`,
      ),
    hasGlobalPrivileges &&
      warning(
        `The account ${name} has global privileges. It keeps only those on the chosen databases.`,
        declareAdministrator(account),
      ),
  );
}

/** The statements that give `account` whatever only the other accounts have. */
function missingGrants(account: Account, all: readonly Account[]): readonly string[] {
  const privileges = all
    .flatMap(({ grants }) => grants)
    .flatMap(({ key, on, privileges: wanted }) => {
      const own = account.grants.find((one) => one.key === key);
      const held = own?.privileges ?? [];
      if (wanted.every((name) => held.includes(name))) return [];
      // Repeat the held privileges, because a new grant hides one for a wildcard or for any host.
      return `${[...new Set([...held, ...wanted])].join(', ')} ON ${own?.on ?? on}`;
    });
  const roles = all
    .flatMap((one) => one.roles)
    .filter((role) => !account.roles.some((one) => isSame(one, role)))
    .map(nameOf);
  return [...new Set([...privileges, ...roles])].map(
    (what) => `GRANT ${what} TO ${nameOf(account)};`,
  );
}

function mergeFindings({
  user,
  accounts,
  excluded,
  hashes,
  isLocked,
}: Application): readonly Finding[] {
  const merged = `The accounts ${namesOf(accounts)} must become one for the gateway`;
  const grants = accounts.flatMap((one) => missingGrants(one, accounts));
  const policies = accounts.map(({ options, roles }) => JSON.stringify([options, roles]));
  const restricted = [...new Set([...accounts, ...excluded])].filter(({ host }) => host !== '%');
  return found(
    grants.length > 0 &&
      blocker(
        `${merged}, but their privileges differ.`,
        'Rename or drop those that must not gain privileges. To give all of them the widest, run:',
        grants,
      ),
    hashes.length > 2 &&
      blocker(
        `${merged}, which can keep only two password hashes. Equal passwords have different hashes.`,
        supplyPassword(user),
        'If they really have more than two passwords, rename or drop some of the accounts.',
      ),
    hashes.length === 2 &&
      hashes.includes('') &&
      blocker(
        `${merged}, but only some have a password.`,
        accounts
          .filter((one) => one.hashes.includes(''))
          .map((one) => `ALTER USER ${nameOf(one)} IDENTIFIED BY 'PASSWORD';`),
      ),
    grants.length === 0 &&
      new Set(policies).size > 1 &&
      warning(
        `${merged}. Their resource limits, password policies or role options differ, and those of the first apply.`,
      ),
    !isLocked &&
      restricted.length > 0 &&
      warning(
        `${nameOf({ user, host: '%' })} replaces ${namesOf(restricted)}, and can log in from any host, because members see only the gateway's address. A firewall or a NetworkPolicy can restrict access to the gateway.`,
      ),
  );
}

/**
 * Reports anything that would make an application's account behave differently on the cluster than
 * on the source.
 */
export function findingsFor(application: Application, hasTls: boolean): readonly Finding[] {
  if (application.isStandIn) return [];
  const logins = application.accounts.filter(({ isLocked }) => !isLocked);
  return [
    ...pluginFindings(application.user, logins),
    ...logins.flatMap((one) => loginFindings(one, hasTls)),
    ...mergeFindings(application),
  ];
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
    .map(({ user, accounts: originals }) =>
      blocker(
        `The user name ${user} already exists on ${where}.`,
        `Drop it on ${where} if it is unused. Otherwise rename the migrated account, in its clients too:`,
        originals.map(
          (one) =>
            `RENAME USER ${nameOf(one)} TO ${nameOf({ ...one, user: `${user.slice(0, 30)}_2` })};`,
        ),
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
