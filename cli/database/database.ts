import { Kube } from '../../common/kubernetes-client/client.ts';
import { accountKey, checkDatabaseName, checkUserName } from '../../common/mysql/database-names.ts';
import { READER_USER } from '../../common/names.ts';
import { newSecret } from '../../common/security/secrets.ts';
import { EXIT, print, UsageError } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import { refuseSuppliedPassword } from '../../platform/kubernetes/data/databases.ts';
import { urlOf } from '../../platform/maintenance/databases/adapter.ts';
import { hasDatabase, listDatabases } from '../../platform/maintenance/databases/observe.ts';
import {
  currentCredentials,
  discardOldPassword,
  rotatePassword,
} from '../../platform/maintenance/databases/passwords.ts';
import { hasAccount, adapterAt, shardOf } from '../../platform/maintenance/databases/placement.ts';
import { onPrimary } from '../../platform/maintenance/databases/primary.ts';
import {
  holdersOf,
  adaptersOf,
  installationOf,
  listAll,
  type DatabaseAdapters,
} from './adapters.ts';
import { createAccount } from './create.ts';
import { refuseOldPasswordInUse } from './old-password.ts';
import { checkCopy, databasesIn, type Options } from './options.ts';
import { command, explain, hint, printTable, urlPrinter, whereStored } from './output.ts';

const SHOWN_ONCE = 'Save the password now: it is stored nowhere and cannot be shown again.';

const shardFor = async (
  { shard }: Options,
  adapters: DatabaseAdapters,
  database: string,
): Promise<number> =>
  shard ??
  (await shardOf(adapters, `the database ${database}`, (query) => hasDatabase(query, database)));

/**
 * Finds the shard that has the database.
 * @throws UsageError when `--shard` names a different shard
 */
async function holderOf(
  options: Options,
  adapters: DatabaseAdapters,
  database: string,
): Promise<number> {
  const { shard } = options;
  if (shard === undefined) return shardFor(options, adapters, database);
  const [holder = shard] = await holdersOf(adapters, database, shard);
  if (holder === shard) return shard;
  throw new UsageError(`The database ${database} is on shard ${holder}. Omit --shard.`);
}

/**
 * `holdfast database create`: creates a database and its account, and prints the connection URL.
 */
export async function create(given: Options, database: string): Promise<number> {
  checkDatabaseName(database);
  const printUrl = urlPrinter(given);
  const options = installationOf(given);
  const access = databasesIn('--also', options.also);
  using adapters = await adaptersOf(options, options.copyTo);
  const shard = await shardFor(options, adapters, database);
  const stored = await adapterAt(adapters, shard).store.read(database);
  const user = options.user ?? stored?.user ?? database;
  checkUserName(user, 'Choose another name with --user.');
  await checkCopy(options, (stored?.user ?? user) === user ? database : accountKey(user));
  const wanted = { database, user, access, isDeclared: false, shard };
  const created = await createAccount(options, adapters, wanted);
  const { password, key, address } = created;
  printUrl({ database, user, password }, address);
  hint(created.change ?? `The database ${database} and its account ${user} exist.`);
  hint(whereStored(options, key));
  explain(address);
  return EXIT.ok;
}

/** `holdfast database url`: prints a database's connection URL, including the password. */
export async function url(given: Options, database: string): Promise<number> {
  checkDatabaseName(database);
  const printUrl = urlPrinter(given);
  const options = installationOf(given);
  using adapters = await adaptersOf(options);
  const { login, address } = await onPrimary(
    adapterAt(adapters, await holderOf(options, adapters, database)),
    `Reading the URL of ${database}`,
    async (primary) => ({
      login: await currentCredentials(primary, database),
      address: primary.address,
    }),
  );
  printUrl(login, address);
  explain(address);
  return EXIT.ok;
}

/** `holdfast database list`: prints the application databases and their accounts. */
export async function list(given: Options): Promise<number> {
  const options = installationOf(given);
  using adapters = await adaptersOf(options);
  const databases = await listAll(adapters, 'databases', listDatabases, options.shard);
  if (options.json === true) {
    // JSON.stringify leaves some control characters in strings. Escape them so that they cannot
    // affect the terminal.
    print(printable(JSON.stringify(databases)));
  } else if (databases.length === 0) {
    hint(`There are no application databases. Create one with ${command(options)} create NAME.`);
  } else {
    const rows = databases.map(({ name, shard, accounts }): readonly [string, string, string] => {
      const users = accounts.map(
        ({ user, host, hasOldPassword }) =>
          `${user}@${host}${hasOldPassword ? ' (old password still valid)' : ''}`,
      );
      return [name, String(shard), users.join(', ') || '-'];
    });
    printTable([['DATABASE', 'SHARD', 'ACCOUNTS'], ...rows], adapters.length);
  }
  return EXIT.ok;
}

/**
 * `holdfast database rotate` and `holdfast account rotate`: gives an account a new password, or
 * revokes the old one with `--discard-old`.
 */
export async function rotate(given: Options, user: string): Promise<number> {
  if (user !== READER_USER)
    checkUserName(
      user,
      "Name an application's account. npx holdfast passwords change rotates holdfast's own.",
    );
  if (given.force === true && given.discardOld !== true)
    throw new UsageError('--force applies only together with --discard-old.');
  const options = installationOf(given);
  using adapters = await adaptersOf(options);
  const shard =
    options.shard ??
    (await shardOf(adapters, `the account ${user}`, (query) => hasAccount(query, user)));
  const adapter = adapterAt(adapters, shard);
  const operation = `Rotating the password of ${user}`;
  if (options.discardOld === true) {
    if (options.force !== true) await refuseOldPasswordInUse(options, shard, user);
    await onPrimary(adapter, operation, (primary) => discardOldPassword(primary, user));
    hint(`Only the newest password of ${user} is valid now.`);
    return EXIT.ok;
  }
  if (options.target === 'kubernetes')
    await refuseSuppliedPassword(new Kube(options.namespace), user);
  const password = newSecret();
  const { database, key, address } = await onPrimary(adapter, operation, async (primary) => ({
    ...(await rotatePassword(primary, { user, password }, options.replaceNew === true)),
    address: primary.address,
  }));
  print(urlOf(address, user, password, database));
  hint(key === null ? SHOWN_ONCE : whereStored(options, key));
  hint(
    'The old password remains valid. When all clients use the new one, run ' +
      `${command(options, 'account')} rotate ${user} --discard-old.`,
  );
  explain(address);
  return EXIT.ok;
}
