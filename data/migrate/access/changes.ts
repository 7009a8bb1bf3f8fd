import { nameOf, PLUGIN, type Account, type AccountName, type Grant } from './accounts.ts';
import type { Application } from './applications.ts';

/*
 * Pure functions that generate SQL to give an existing account the same settings as its counterpart
 * on the other server of a migration. The SQL never locks or unlocks the account.
 */

const without = (all: readonly string[], some: readonly string[] = []): readonly string[] =>
  all.filter((one) => !some.includes(one));

const isEqual = (a: readonly string[], b: readonly string[]): boolean =>
  a.toSorted().join() === b.toSorted().join();

const identified = (hash: string): string =>
  `IDENTIFIED WITH ${PLUGIN} AS ${hash === '' ? "''" : `0x${hash}`}`;

export function loginChanges(
  name: AccountName,
  present: Pick<Account, 'hashes' | 'options' | 'tls'>,
  wanted: Application,
): readonly string[] {
  const [latest, retained] = wanted.hashes;
  const clauses: string[] = [];
  if (latest !== undefined && !isEqual(present.hashes, wanted.hashes)) {
    if (retained === undefined) clauses.push(identified(latest), 'DISCARD OLD PASSWORD');
    else clauses.push(identified(retained), `${identified(latest)} RETAIN CURRENT PASSWORD`);
  }
  clauses.push(...without(wanted.options, present.options));
  if (present.tls !== wanted.tls) clauses.push(`REQUIRE ${wanted.tls === '' ? 'NONE' : 'SSL'}`);
  return clauses.map((clause) => `ALTER USER ${nameOf(name)} ${clause}`);
}

const matching = (grants: readonly Grant[], key: string): Grant | undefined =>
  grants.find((grant) => grant.key === key);

export function grantChanges(present: Account, wanted: readonly Grant[]): readonly string[] {
  const name = nameOf(present);
  const revokes = present.grants.toReversed().flatMap(({ key, on, privileges }) => {
    const surplus = without(privileges, matching(wanted, key)?.privileges);
    return surplus.length === 0 ? [] : `REVOKE ${surplus.join(', ')} ON ${on} FROM ${name}`;
  });
  const grants = wanted.flatMap(({ key, on, privileges }) => {
    const had = matching(present.grants, key);
    // After any REVOKE, repeat all grants, because revoking on a table also affects its column
    // privileges.
    if (revokes.length === 0 && without(privileges, had?.privileges).length === 0) return [];
    return `GRANT ${privileges.join(', ')} ON ${had?.on ?? on} TO ${name}`;
  });
  return [...revokes, ...grants];
}

type Roles = Account['roles'];

const defaults = (roles: Roles): readonly string[] =>
  roles.filter(({ isDefault }) => isDefault).map(nameOf);

const lacking = (all: Roles, some: Roles): Roles =>
  all.filter((role) => !some.some((one) => one.user === role.user && one.isAdmin === role.isAdmin));

export function roleChanges(present: Account, wanted: Roles): readonly string[] {
  const name = nameOf(present);
  const changes = [
    ...lacking(present.roles, wanted).map((role) => `REVOKE ${nameOf(role)} FROM ${name}`),
    ...lacking(wanted, present.roles).map(
      (role) => `GRANT ${nameOf(role)} TO ${name}${role.isAdmin ? ' WITH ADMIN OPTION' : ''}`,
    ),
  ];
  if (changes.length === 0 && isEqual(defaults(present.roles), defaults(wanted))) return [];
  return [...changes, `ALTER USER ${name} DEFAULT ROLE ${defaults(wanted).join(', ') || 'NONE'}`];
}
