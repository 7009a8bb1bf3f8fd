import { scopeReason } from '../../common/config/sections/accounts.ts';
import { Problem } from '../../common/errors/problem.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { accountKey, checkUserName, type Role } from '../../common/mysql/database-names.ts';
import { EXIT, print, UsageError } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { printable } from '../../common/terminal/printable.ts';
import { declarationOf } from '../../platform/kubernetes/data/databases.ts';
import type { Address, Databases } from '../../platform/maintenance/databases/adapter.ts';
import { wantedAccount } from '../../platform/maintenance/databases/declared.ts';
import { dropAccount } from '../../platform/maintenance/databases/drop.ts';
import { listAccounts } from '../../platform/maintenance/databases/observe.ts';
import { credentialsOfUser } from '../../platform/maintenance/databases/passwords.ts';
import {
  hasAccount,
  adapterAt,
  shardForAccount,
  shardOf,
} from '../../platform/maintenance/databases/placement.ts';
import { onPrimary } from '../../platform/maintenance/databases/primary.ts';
import { adaptersOf, installationOf, listAll } from './adapters.ts';
import { createAccount } from './create.ts';
import { checkCopy, databasesIn, type Options } from './options.ts';
import { command, explain, hint, printTable, urlPrinter, whereStored } from './output.ts';

interface CreateOptions extends Options {
  readonly role: Role;
  readonly databases?: readonly string[];
}

/** @throws Problem if `--readers` is given for a shard that has none */
async function readersIfWanted(options: Options, shard: Databases): Promise<Address | undefined> {
  if (options.readers !== true) return undefined;
  const address = await shard.readers?.();
  if (address !== undefined) return address;
  throw new Problem(
    'There are no readers for this account. Set readers.replicas, or omit --readers. Readers copy only shard 0.',
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * `holdfast account create`: creates a MySQL account with a role, and prints its connection URL.
 */
export async function create(given: CreateOptions, name: string): Promise<number> {
  checkUserName(name, 'Choose another name.');
  const databases = databasesIn('--databases', given.databases);
  const reason = scopeReason(given.role, databases, '--databases');
  if (reason !== undefined) throw new UsageError(`Cannot create the account ${name}: ${reason}.`);
  const printUrl = urlPrinter(given);
  const options = installationOf(given);
  await checkCopy(options, accountKey(name));
  using adapters = await adaptersOf(options, options.copyTo);
  const wanted = wantedAccount({ name, role: given.role, databases }, false);
  const shard = options.shard ?? (await shardForAccount(adapters, wanted));
  const readers = await readersIfWanted(options, adapterAt(adapters, shard));
  const created = await createAccount(options, adapters, { ...wanted, shard });
  printUrl(
    { database: created.database, user: name, password: created.password },
    readers ?? created.address,
  );
  hint(created.change ?? `The account ${name} exists.`);
  hint(whereStored(options, accountKey(name)));
  explain(created.address);
  return EXIT.ok;
}

/** `holdfast account url`: prints an account's connection URL, including its password. */
export async function url(given: Options, user: string): Promise<number> {
  checkUserName(user, 'npx holdfast account list shows the accounts.');
  const printUrl = urlPrinter(given);
  const options = installationOf(given);
  using adapters = await adaptersOf(options);
  const shard =
    options.shard ??
    (await shardOf(adapters, `the account ${user}`, (query) => hasAccount(query, user)));
  const { login, address } = await onPrimary(
    adapterAt(adapters, shard),
    `Reading the URL of ${user}`,
    async (primary) => ({
      login: await credentialsOfUser(primary, user),
      address: primary.address,
    }),
  );
  printUrl(login, (await readersIfWanted(options, adapterAt(adapters, shard))) ?? address);
  explain(address);
  return EXIT.ok;
}

/** `holdfast account drop`: removes an account and its stored password. */
export async function drop(given: Options, user: string): Promise<number> {
  checkUserName(user, 'npx holdfast account list shows the accounts.');
  const options = installationOf(given);
  if (options.target === 'kubernetes' && (await declarationOf(new Kube(options.namespace), user)))
    throw new Problem(
      `Cannot drop the account ${user}: the settings declare it, so it would be created again. Remove that declaration first.`,
      { code: 'OPERATION_REFUSED' },
    );
  using adapters = await adaptersOf(options);
  const shard =
    options.shard ??
    (await shardOf(adapters, `the account ${user}`, (query) => hasAccount(query, user)));
  if (options.yes !== true && !(await isConfirmed(`This drops the account ${user}.`))) {
    print('Canceled. Nothing was changed.');
    return EXIT.failed;
  }
  const adapter = adapterAt(adapters, shard);
  await onPrimary(adapter, `Dropping the account ${user}`, (primary) =>
    dropAccount(primary, adapter.store, user),
  );
  print(`The account ${user} is dropped. As on any MySQL server, its open sessions remain.`);
  if (options.target === 'local')
    hint(
      'If the settings declare it, remove that declaration, or the next start or reload creates it again.',
    );
  return EXIT.ok;
}

/** `holdfast account list`: prints the MySQL accounts with their roles and databases. */
export async function list(given: Options): Promise<number> {
  const options = installationOf(given);
  using adapters = await adaptersOf(options);
  const accounts = await listAll(adapters, 'accounts', listAccounts, options.shard);
  if (options.json === true) {
    print(printable(JSON.stringify(accounts)));
  } else if (accounts.length === 0) {
    hint(
      `There are no accounts. Create one with ${command(options, 'account')} create NAME --role ROLE.`,
    );
  } else {
    const rows = accounts.map(({ user, host, shard, role, databases, hasOldPassword }) => [
      `${user}@${host}${hasOldPassword ? ' (old password still valid)' : ''}`,
      String(shard),
      role ?? '-',
      role === 'admin' ? '*' : databases.join(', ') || '-',
    ]);
    printTable([['ACCOUNT', 'SHARD', 'ROLE', 'DATABASES'], ...rows], adapters.length);
  }
  return EXIT.ok;
}
