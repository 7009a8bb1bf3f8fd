import { refuse, type Finding } from '../check/finding.ts';
import { Refused, Rejected } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import {
  isSame,
  nameOf,
  PLUGIN,
  readCatalog,
  type Account,
  type AccountName,
  type Catalog,
} from './accounts.ts';
import { isAdministrator } from './administrators.ts';
import { applicationsIn, canWrite, type Application } from './applications.ts';
import { grantChanges, loginChanges, roleChanges } from './changes.ts';
import { lockOut } from './close.ts';
import { collisions, definerFindings, findingsFor } from './findings.ts';
import type { Ledger, Target } from './ledger.ts';

/**
 * MySQL errors for an unknown database, table, column or routine. These errors are expected when
 * grants are copied, because a grant's object may have been dropped, or not have been copied yet.
 */
export const NO_SUCH_OBJECT = [1049, 1146, 1054, 1305];

export const hasTls = async (cluster: MigrationSession): Promise<boolean> =>
  Boolean(await cluster.value('SELECT @@tls_version'));

/**
 * Reports migrated user names that already exist on another shard, because the gateway refuses a
 * user name that exists on two shards.
 */
export async function shardCollisions(
  wanted: readonly Application[],
  shards: readonly Server[],
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (wanted.length === 0) return [];
  const each = shards.map(async (shard) => {
    using session = await MigrationSession.open(shard, signal);
    return collisions(wanted, await readCatalog(session, []), 'another shard');
  });
  return (await Promise.all(each)).flat();
}

/**
 * Creates, updates and drops accounts on the cluster to match the source's application accounts.
 */
export async function synchronizeCluster(source: Catalog, target: Target): Promise<void> {
  const { ledger, session, databases, otherShards = [], signal } = target;
  const isEncrypted = await hasTls(session);
  const wanted = applicationsIn(source);
  const { users } = ledger.entries;
  const added = wanted.filter(({ user }) => !users.includes(user));
  const isUrgent = source.definers.some(({ user }) => added.some((one) => one.user === user));
  if (target.postponesNewUsers && added.length > 0 && !isUrgent) return;
  const before = await readCatalog(session, databases);
  refuse([
    ...wanted.flatMap((one) => findingsFor(one, isEncrypted)),
    ...definerFindings(
      source,
      before.accounts.filter(({ user }) => !users.includes(user)),
    ),
    ...collisions(added, before, 'the cluster'),
    ...(await shardCollisions(added, otherShards, signal)),
  ]);
  for (const account of before.accounts)
    if (
      account.host === '%' &&
      users.includes(account.user) &&
      !wanted.some((one) => isSame(one, account))
    )
      await ledger.change(session, `DROP USER ${nameOf(account)}`);
  const missing = wanted.filter((one) => !before.accounts.some((account) => isSame(account, one)));
  await ledger.record({
    // Record only the accounts that this migration creates, because `migrate cancel` drops every
    // recorded account. Existing accounts must survive, such as a locked account that an earlier
    // migration created as the DEFINER of its objects.
    users: wanted
      .filter((one) => users.includes(one.user) || missing.includes(one))
      .map(({ user }) => user),
    logins: loginsOf(wanted),
  });
  const isUnchanged = missing.length === 0 && users.length === ledger.entries.users.length;
  await create(missing, target);
  const { accounts } = isUnchanged ? before : await readCatalog(session, databases);
  for (const one of wanted)
    for (const account of accounts.filter((each) => isSame(each, one)))
      await alter(account, target, [
        ...loginChanges(account, account, isEncrypted ? one : { ...one, tls: '' }),
        ...grantChanges(
          account,
          one.grants.map((grant) =>
            grant.on.endsWith('.*') ? { ...grant, on: `${grant.key}.*` } : grant,
          ),
        ),
        ...roleChanges(
          account,
          one.roles.map((role) => ({ ...role, host: '%' })),
        ),
      ]);
}

/**
 * The cluster's accounts that go back to the source: the migrated `users`, and new accounts that
 * serve only the migrated databases.
 */
export const returningApplications = (
  cluster: Catalog,
  users: readonly string[],
): readonly Application[] =>
  applicationsIn(cluster).filter(
    ({ user, accounts, isStandIn }) =>
      !isStandIn &&
      (users.includes(user) ||
        accounts.every(
          (one) => one.host === '%' && one.otherDatabases.length === 0 && !one.hasGlobalPrivileges,
        )),
  );

/**
 * Copies account changes from the holdfast cluster back to the migration's source server. If an
 * account was dropped on the cluster, the source's account is left locked instead of being dropped.
 */
export async function synchronizeSource(cluster: Catalog, target: Target): Promise<void> {
  const { ledger, session, databases } = target;
  const isEncrypted = await hasTls(ledger.cluster);
  const { users } = ledger.entries;
  const before = await readCatalog(session, databases);
  const standIns = applicationsIn(asOpened(before, ledger))
    .filter(({ isStandIn }) => isStandIn)
    .map(({ user }) => user);
  const declared = [...Map.groupBy(before.accounts, ({ user }) => user)]
    .filter(([, accounts]) => accounts.every((one) => one.isDeclaredAdministrator))
    .map(([user]) => user);
  const untouched = new Set([before.ownUser, ...standIns, ...declared]);
  const returning = returningApplications(cluster, users);
  const wanted = returning.filter(({ user }) => !untouched.has(user));
  // The cutover has locked an administrator who was declared only afterward.
  const declaredLate = returning.filter(
    ({ user }) => declared.includes(user) && users.includes(user),
  );
  const added = wanted.filter(({ user }) => !users.includes(user));
  refuse(collisions(added, before, 'the source'));
  await ledger.record({
    users: [...users, ...added.map(({ user }) => user)],
    logins: loginsOf([...wanted, ...declaredLate]),
  });
  // Only read-only accounts may stay unlocked on the source. Lock any account that is about to get
  // a write privilege.
  const writers = wanted.filter(({ accounts }) => accounts.some((one) => canWrite(one, cluster)));
  await lockOut(
    target,
    before,
    before.accounts.filter(
      (one) =>
        !one.isLocked &&
        !isAdministrator(one, before) &&
        writers.some(({ user }) => user === one.user),
    ),
  );
  const fresh = wanted.filter(({ user }) => !before.accounts.some((one) => one.user === user));
  await ledger.close('source', { locked: fresh });
  // Also create missing definer accounts. For example, an object with the definer `app@'%'` needs
  // that exact account on the source, but the source may have only `app@localhost`.
  const definers = wanted.filter(
    (one) =>
      cluster.definers.some((name) => isSame(name, one)) &&
      !before.accounts.some((name) => isSame(name, one)),
  );
  const missing = [...new Set([...fresh, ...definers])];
  await create(missing, target);
  const source = asOpened(
    missing.length === 0 ? before : await readCatalog(session, databases),
    ledger,
  );
  const applications = applicationsIn(source);
  const hostOf = ({ user }: AccountName): string =>
    source.accounts.find((one) => one.user === user)?.host ?? '%';
  for (const one of wanted) {
    const present = applications.find(({ user }) => user === one.user);
    for (const account of present?.accounts ??
      source.accounts.filter((each) => isSame(each, one))) {
      if (isAdministrator(account, source)) continue;
      const login = present ?? account;
      await alter(account, target, [
        ...(one.isLocked
          ? []
          : loginChanges(account, login, isEncrypted ? one : { ...one, tls: login.tls })),
        ...grantChanges(account, one.grants),
        ...roleChanges(account, [
          ...account.roles.filter(({ user }) => !ledger.entries.users.includes(user)),
          ...one.roles.map((role) => ({ ...role, host: hostOf(role) })),
        ]),
      ]);
    }
  }
}

const loginsOf = (all: readonly Application[]): readonly string[] =>
  all.filter(({ isLocked }) => !isLocked).map(({ user }) => user);

/** Returns the source's accounts as they would be if the migration had not locked them. */
const asOpened = (catalog: Catalog, { entries }: Ledger): Catalog => ({
  ...catalog,
  accounts: catalog.accounts.map((account) =>
    entries.source?.locked.some((name) => isSame(name, account))
      ? { ...account, isLocked: false }
      : account,
  ),
});

/** A hash that matches no password. Unlike an empty password, it passes `validate_password`. */
const NO_PASSWORD = `$A$005$${'x'.repeat(63)}`;

async function create(names: readonly AccountName[], { ledger, session }: Target): Promise<void> {
  for (const name of names)
    await ledger.change(
      session,
      `CREATE USER ${nameOf(name)} IDENTIFIED WITH ${PLUGIN} AS '${NO_PASSWORD}' ACCOUNT LOCK`,
    );
}

async function alter(
  account: Account,
  { ledger, session }: Target,
  statements: readonly string[],
): Promise<void> {
  try {
    for (const sql of statements) await ledger.change(session, sql, NO_SUCH_OBJECT);
  } catch (cause) {
    if (!(cause instanceof Rejected)) throw cause;
    throw new Refused(
      `Cannot synchronize the account ${nameOf(account)}. ${cause.message} Compare SHOW GRANTS and SHOW CREATE USER on both sides, and repeat the change on the ${session.server.kind}.`,
      { cause },
    );
  }
}
