import { ownerOf, secretNameOf } from '../../common/mysql/database-names.ts';
import { inColumns } from '../../common/terminal/columns.ts';
import { print } from '../../common/terminal/command.ts';
import { locationOf } from '../../common/terminal/location.ts';
import { urlOf, type Address } from '../../platform/maintenance/databases/adapter.ts';
import { formFor } from '../../platform/maintenance/databases/drivers.ts';
import type { Options } from './options.ts';

interface Login {
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

/**
 * Returns the start of a command to suggest to the user, such as `npx holdfast database`, with the
 * options that select the same installation.
 */
export const command = (options: Options, group = 'database'): string =>
  `npx holdfast${locationOf(options)} ${group}`;

/** Prints to standard error, so that a script can capture just the result from standard output. */
export const hint = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

/**
 * Returns a function that prints a login in the format that `--for` or `--json` selects. Call this
 * before changing anything, so that an invalid `--for` fails early.
 * @throws UsageError for an unknown driver
 */
export function urlPrinter(options: Options): (login: Login, address: Address) => void {
  const form = options.for === undefined ? undefined : formFor(options.for);
  return ({ database, user, password }, address) => {
    const url =
      form?.({ ...address, database, user, password }) ?? urlOf(address, user, password, database);
    const all = { url, database, user, password, ...address };
    print(options.json === true ? JSON.stringify(all, null, 2) : url);
    if (form === undefined && process.stdout.isTTY)
      hint(
        'Some drivers need an option or another syntax: add --for DRIVER, such as --for mysql2.',
      );
  };
}

/** Prints aligned columns. The second column is the shard, and is omitted for a single shard. */
export function printTable(table: readonly (readonly string[])[], shards: number): void {
  const rows = table.map((row) => row.toSpliced(1, shards === 1 ? 1 : 0));
  for (const line of inColumns(rows)) print(line);
}

/** Returns a hint on how to retrieve a stored login later. */
export function whereStored(options: Options, key: string): string {
  const { target, namespace, copyTo } = options;
  const [kind, name] = ownerOf(key);
  const endpoint = options.readers === true ? ' --readers' : '';
  if (target === 'local')
    return `${command(options, kind)} url ${name}${endpoint} prints this URL again.`;
  const namespaces =
    copyTo === undefined ? `namespace ${namespace}` : `namespaces ${namespace} and ${copyTo}`;
  return `The Secret ${secretNameOf(key)} in the ${namespaces} has this login, as do any other copies.`;
}

/**
 * Warns if the printed address is that of the current primary instead of the gateway, and so does
 * not follow failovers.
 */
export function explain({ followsFailovers }: Address): void {
  if (followsFailovers) return;
  hint(
    'This is the address of the current primary, and it does not follow failovers. The setting ' +
      'gateway.replicas=2 enables an address that does.',
  );
}
