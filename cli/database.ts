import { EXIT, print, UsageError, type Where } from '../common/command.ts';
import { checkDatabaseName, checkUserName, secretNameOf } from '../common/database-names.ts';
import { newSecret } from '../common/secrets.ts';
import { printable } from '../common/terminal/printable.ts';
import { checkCopyTarget } from '../kubectl/database-secrets.ts';
import { changeText } from '../servers/mysql/databases/create.ts';
import { urlOf, type Address } from '../servers/mysql/databases/home.ts';
import { hasDatabase, listDatabases, type Database } from '../servers/mysql/databases/observe.ts';
import {
  currentCredentials,
  discardOldPassword,
  rotatePassword,
} from '../servers/mysql/databases/passwords.ts';
import {
  createOnShard,
  hasAccount,
  homeAt,
  shardOf,
} from '../servers/mysql/databases/placement.ts';
import { onPrimary } from '../servers/mysql/databases/primary.ts';
import { holdersOf, homesOf, installationOf, type Homes } from './database-homes.ts';

interface Options extends Where {
  readonly json?: boolean;
  readonly user?: string;
  readonly copyTo?: string;
  readonly discardOld?: boolean;
  readonly replaceNew?: boolean;
}

interface Login {
  readonly database: string;
  readonly user: string;
  readonly password: string | null;
}

const SHOWN_ONCE = 'Save the password now: it is stored nowhere and cannot be shown again.';

const shardFor = async ({ shard }: Options, homes: Homes, database: string): Promise<number> =>
  shard ??
  (await shardOf(homes, `the database ${database}`, (query) => hasDatabase(query, database)));

/** @throws UsageError when `--shard` names another shard than the one that has the database */
async function holderOf(options: Options, homes: Homes, database: string): Promise<number> {
  const { shard } = options;
  if (shard === undefined) return shardFor(options, homes, database);
  const [holder = shard] = await holdersOf(homes, database, shard);
  if (holder === shard) return shard;
  throw new UsageError(`The database ${database} is on shard ${holder}. Omit --shard.`);
}

const command = ({ target, namespace }: Options): string =>
  `npx holdfast ${target === 'kubernetes' ? `--target kubernetes -n ${namespace} ` : ''}database`;

/** Standard output has only the result, so that a script can capture it. */
const hint = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

function printUrl({ json }: Options, { database, user, password }: Login, address: Address): void {
  const result = { url: urlOf(address, user, password, database), database, user, password };
  print(json === true ? JSON.stringify({ ...result, ...address }, null, 2) : result.url);
}

function whereStored(options: Options, database: string): string {
  const { target, namespace, copyTo } = options;
  if (target === 'local') return `${command(options)} url ${database} prints this URL again.`;
  const namespaces =
    copyTo === undefined ? `namespace ${namespace}` : `namespaces ${namespace} and ${copyTo}`;
  return `The Secret ${secretNameOf(database)} in the ${namespaces} has this login, as do any other copies.`;
}

function explain({ followsFailovers }: Address): void {
  if (followsFailovers) return;
  hint(
    'This is the address of the current primary, and it does not follow failovers. The setting ' +
      'gateway.replicas=2 enables an address that does.',
  );
}

/** @param isOtherAccount whether the stored login is that of another account */
async function checkCopy(
  options: Options,
  database: string,
  isOtherAccount: boolean,
): Promise<void> {
  const { target, namespace, copyTo } = options;
  if (copyTo === undefined) return;
  if (target !== 'kubernetes')
    throw new UsageError('--copy-to copies a Secret. Add --target kubernetes.');
  if (copyTo === namespace || !/^[a-z\d](?:[-a-z\d]{0,61}[a-z\d])?$/.test(copyTo))
    throw new UsageError(
      `Cannot copy the Secret to "${printable(copyTo)}". Name the namespace of your application.`,
    );
  if (isOtherAccount)
    throw new UsageError(
      `The Secret ${secretNameOf(database)} belongs to another account. Omit --user or --copy-to.`,
    );
  await checkCopyTarget(copyTo, database);
}

/** `holdfast database create`. */
export async function create(given: Options, database: string): Promise<number> {
  checkDatabaseName(database);
  const options = installationOf(given);
  using homes = await homesOf(options, options.copyTo);
  const shard = await shardFor(options, homes, database);
  const stored = await homeAt(homes, shard).store.read(database);
  const user = options.user ?? stored?.user ?? database;
  checkUserName(user, 'Choose another name with --user.');
  await checkCopy(options, database, stored !== undefined && stored.user !== user);
  const wanted = { database, user, isDeclared: false };
  const created = await createOnShard(homes, shard, wanted);
  const { password, isStored, address } = created;
  printUrl(options, { database, user, password }, address);
  hint(changeText(wanted, created) ?? `The database ${database} and its account ${user} exist.`);
  if (isStored) hint(whereStored(options, database));
  else if (password !== null) hint(SHOWN_ONCE);
  else hint(`Its password is not stored. For a new one, run ${command(options)} rotate ${user}.`);
  explain(address);
  return EXIT.ok;
}

/** `holdfast database url`. */
export async function url(given: Options, database: string): Promise<number> {
  checkDatabaseName(database);
  const options = installationOf(given);
  using homes = await homesOf(options);
  const { login, address } = await onPrimary(
    homeAt(homes, await holderOf(options, homes, database)),
    `Reading the URL of ${database}`,
    async (primary) => ({
      login: await currentCredentials(primary, database),
      address: primary.address,
    }),
  );
  printUrl(options, login, address);
  explain(address);
  return EXIT.ok;
}

/** With several shards, each database has the number of its own. */
async function listAll(
  homes: Homes,
  only?: number,
): Promise<readonly (Database & { readonly shard?: number })[]> {
  const all: Database[] = [];
  for (const shard of only === undefined ? homes.keys() : [only]) {
    const place = homes.length === 1 ? undefined : { shard };
    const operation = `Listing the databases${place === undefined ? '' : ` of shard ${shard}`}`;
    const own = await onPrimary(homeAt(homes, shard), operation, ({ query }) =>
      listDatabases(query),
    );
    for (const database of own) all.push({ ...database, ...place });
  }
  return all;
}

/** `holdfast database list`. */
export async function list(given: Options): Promise<number> {
  const options = installationOf(given);
  using homes = await homesOf(options);
  const databases = await listAll(homes, options.shard);
  if (options.json === true) {
    // Escapes the control characters that JSON allows in strings.
    print(printable(JSON.stringify(databases)));
  } else if (databases.length === 0) {
    hint(`There are no application databases. Create one with ${command(options)} create NAME.`);
  } else {
    const rows = databases.map(({ name, shard, accounts }): readonly [string, string, string] => {
      const users = accounts.map(
        ({ user, host, hasOldPassword }) =>
          `${user}@${host}${hasOldPassword ? ' (old password still valid)' : ''}`,
      );
      return [printable(name), String(shard), printable(users.join(', ')) || '-'];
    });
    const all = [['DATABASE', 'SHARD', 'ACCOUNTS'] as const, ...rows];
    const width = Math.max(...all.map(([name]) => name.length));
    for (const [name, shard, users] of all)
      print(`${name.padEnd(width)}  ${homes.length === 1 ? '' : shard.padEnd(7)}${users}`);
  }
  return EXIT.ok;
}

/** `holdfast database rotate`. */
export async function rotate(given: Options, user: string): Promise<number> {
  checkUserName(
    user,
    "Name an application's account. npx holdfast passwords change rotates holdfast's own.",
  );
  const options = installationOf(given);
  using homes = await homesOf(options);
  const shard =
    options.shard ??
    (await shardOf(homes, `the account ${user}`, (query) => hasAccount(query, user)));
  const home = homeAt(homes, shard);
  const operation = `Rotating the password of ${user}`;
  if (options.discardOld === true) {
    await onPrimary(home, operation, (primary) => discardOldPassword(primary, user));
    hint(`Only the newest password of ${user} is valid now. Open connections are not affected.`);
    return EXIT.ok;
  }
  const password = newSecret();
  const { database, isStored, address } = await onPrimary(home, operation, async (primary) => ({
    ...(await rotatePassword(primary, { user, password }, options.replaceNew === true)),
    address: primary.address,
  }));
  print(urlOf(address, user, password, database));
  hint(isStored && database !== null ? whereStored(options, database) : SHOWN_ONCE);
  hint(
    'The old password remains valid. When all clients use the new one, run ' +
      `${command(options)} rotate ${user} --discard-old.`,
  );
  explain(address);
  return EXIT.ok;
}
