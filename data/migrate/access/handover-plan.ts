import { printable } from '../../../common/terminal/printable.ts';
import { refuse } from '../check/finding.ts';
import type { MigrationSession } from '../session.ts';
import type { Migration } from '../state.ts';
import { type AccountName, nameOf, readCatalog } from './accounts.ts';
import {
  isAdministrator,
  lockedAdministrators,
  remainingAdministrators,
} from './administrators.ts';
import { applicationsIn, canWrite } from './applications.ts';
import { ACCESS } from './ledger.ts';
import { writersIn } from './remaining-writers.ts';
import { returningApplications } from './synchronize.ts';

const line = (title: string, accounts: readonly AccountName[]): string =>
  printable(`${title}: ${accounts.map(nameOf).join(', ') || 'none'}`);

/**
 * Describes what the next cutover, or going back, will do to accounts. Changes nothing.
 * @param origin a session on the side that applications use
 * @throws Refused if no administrator could log in afterward
 */
export const handoverPlan = (
  origin: MigrationSession,
  migration: Migration,
): Promise<readonly string[]> =>
  (origin.server.kind === 'source' ? toCluster : toSource)(origin, migration);

async function toCluster(
  source: MigrationSession,
  { databases, wayBack }: Migration,
): Promise<readonly string[]> {
  const catalog = await readCatalog(source, databases);
  const toLock = wayBack ? writersIn(catalog).filter(({ isLocked }) => !isLocked) : [];
  refuse(lockedAdministrators(toLock, catalog));
  const logins = applicationsIn(catalog).filter(({ isLocked }) => !isLocked);
  return [
    line('accounts to open on the cluster, from any host', logins),
    line('accounts to lock on the source', toLock),
    ...(wayBack
      ? [line('administrators who can still log in there', remainingAdministrators(catalog))]
      : []),
  ];
}

async function toSource(
  cluster: MigrationSession,
  { databases }: Migration,
): Promise<readonly string[]> {
  const catalog = await readCatalog(cluster, databases);
  const { users = [], source } = (await ACCESS.read(cluster))?.value ?? {};
  const toLock = returningApplications(catalog, users).filter(({ isLocked }) => !isLocked);
  const others = catalog.accounts
    .filter((one) => !one.isLocked && !isAdministrator(one, catalog) && canWrite(one, catalog))
    .filter((one) => !toLock.some(({ user }) => user === one.user));
  const left = (source?.locked ?? []).filter(
    (one) => !toLock.some(({ user }) => user === one.user),
  );
  return [
    line('accounts to lock on the cluster', toLock),
    line('accounts there that only lose their write privileges on these databases', others),
    ...(left.length > 0
      ? [
          line(
            'accounts that stay locked on the source, as they have no access on the cluster',
            left,
          ),
        ]
      : []),
  ];
}
