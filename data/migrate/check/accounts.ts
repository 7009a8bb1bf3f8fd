import { type Account, isSame, nameOf, readCatalog } from '../access/accounts.ts';
import { lockedAdministrators } from '../access/administrators.ts';
import { applicationsIn } from '../access/applications.ts';
import { collisions, definerFindings, findingsFor } from '../access/findings.ts';
import { indirectWriters } from '../access/indirect-writes.ts';
import { unclosableOnSource, writersIn } from '../access/remaining-writers.ts';
import { hasTls, shardCollisions } from '../access/synchronize.ts';
import type { MigrationSession } from '../session.ts';
import { blocker, type Finding, found, warning } from './finding.ts';
import type { Inspection } from './subject.ts';

/** Accounts with global privileges have a finding of their own. */
async function systemPrivileges(
  source: MigrationSession,
  copied: readonly Account[],
): Promise<readonly Finding[]> {
  const catalog = await readCatalog(source, ['mysql', 'performance_schema', 'sys']);
  return catalog.accounts
    .filter((one) => one.grants.length > 0 && !one.hasGlobalPrivileges)
    .filter((one) => copied.some((other) => isSame(one, other)))
    .map((one) =>
      warning(
        `The account ${nameOf(one)} loses its privileges on ${[...new Set(one.grants.map(({ on }) => on))].join(', ')}.`,
        'If the application needs them, grant them on the cluster before the cutover. Otherwise revoke them on the source.',
      ),
    );
}

export const accounts: Inspection = async ({
  source,
  cluster,
  otherShards,
  databases,
  wayBack,
  there,
  signal,
}) => {
  const catalog = await readCatalog(source, databases);
  const applications = applicationsIn(catalog);
  const present = await readCatalog(cluster, []);
  const isEncrypted = await hasTls(cluster);
  const mandatory = (there['mandatory_roles'] ?? '')
    .split(',')
    .map((name) => name.trim().replaceAll(/@.*|[`'"]/g, ''))
    .filter(Boolean);
  const unverified = (source.server.passwords?.users ?? []).filter(
    (user) => !catalog.accounts.some((one) => one.user === user && one.hasKnownPassword),
  );
  return found(
    ...unverified.map((user) =>
      blocker(
        `No account named ${user} on the source has the password that --account-password supplied.`,
        'Correct the password or the user name, which has no host, or omit the option.',
      ),
    ),
    ...applications.flatMap((one) => findingsFor(one, isEncrypted)),
    ...(await systemPrivileges(
      source,
      applications.flatMap((one) => one.accounts),
    )),
    ...collisions(applications, present, 'the cluster'),
    ...(await shardCollisions(applications, otherShards, signal)),
    ...definerFindings(catalog, present.accounts),
    ...applications.map(
      ({ user }) =>
        mandatory.includes(user) &&
        blocker(
          `The role ${user} is in mandatory_roles, which the cluster does not support.`,
          'Grant it to the accounts that need it, and remove it from that variable.',
        ),
    ),
    applications.every(({ isLocked }) => isLocked) &&
      warning(
        "No account will be able to log in to the copy: root and the migration's own account are not copied.",
        'Give the application an account of its own on the source.',
      ),
    ...(wayBack ? lockedAdministrators(writersIn(catalog), catalog) : []),
    ...(wayBack ? await unclosableOnSource(source, catalog, databases) : []),
    ...(wayBack ? await indirectWriters(source, databases) : []),
    ...(await indirectWriters(
      cluster,
      databases,
      applications.map(({ user }) => user),
    )),
  );
};
