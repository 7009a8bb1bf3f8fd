import { EXIT, print, type Where } from '../common/command.ts';
import { printable } from '../common/terminal/printable.ts';
import {
  createDatabase,
  discardOldPassword,
  newPasswordRequest,
  rotatePassword,
} from '../local/databases/accounts.ts';
import { urlOf, type Address } from '../local/databases/address.ts';
import { checkDatabaseName, checkUserName } from '../local/databases/names.ts';
import { listDatabases } from '../local/databases/observe.ts';
import { onPrimary } from '../local/databases/primary.ts';

interface Options extends Where {
  readonly json?: boolean;
  readonly user?: string;
  readonly discardOld?: boolean;
  readonly replaceNew?: boolean;
}

const SHOWN_ONCE = 'Save the password now: it is stored nowhere and cannot be shown again.';

/** Standard output has only the result, so that a script can capture it. */
const hint = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

function explain({ followsFailovers }: Address): void {
  if (followsFailovers) return;
  hint(
    'This is the address of the current primary, and it does not follow failovers. The setting ' +
      'gateway.replicas=2 enables an address that does.',
  );
}

/** `holdfast database create`. */
export async function create(options: Options, database: string): Promise<number> {
  const { data, json, user = database } = options;
  checkDatabaseName(database);
  checkUserName(user, 'Choose another name with --user.');
  const request = newPasswordRequest();
  const { isNew, address } = await onPrimary(
    data,
    `Creating the database ${database}`,
    async (query, at) => ({
      isNew: await createDatabase(query, database, user, request),
      address: at,
    }),
  );
  const password = isNew ? request.password : null;
  const url = urlOf(address, user, password, database);
  const result = { url, database, user, password, ...address };
  print(json === true ? JSON.stringify(result, null, 2) : url);
  hint(
    isNew
      ? `The account ${user} has all privileges on the database ${database}. ${SHOWN_ONCE}`
      : `The account ${user} already exists. Its password is unchanged and is not in the URL. ` +
          `For a new one, run npx holdfast database rotate ${user}.`,
  );
  explain(address);
  return EXIT.ok;
}

/** `holdfast database list`. */
export async function list({ data, json }: Options): Promise<number> {
  const databases = await onPrimary(data, 'Listing the databases', listDatabases);
  if (json === true) {
    // Escapes the control characters that JSON allows in strings.
    print(printable(JSON.stringify(databases)));
  } else if (databases.length === 0) {
    hint('There are no application databases. Create one with npx holdfast database create NAME.');
  } else {
    const rows = databases.map(({ name, accounts }): readonly [string, string] => {
      const users = accounts.map(
        ({ user, host, hasOldPassword }) =>
          `${user}@${host}${hasOldPassword ? ' (old password still valid)' : ''}`,
      );
      return [printable(name), printable(users.join(', ')) || '-'];
    });
    const all = [['DATABASE', 'ACCOUNTS'] as const, ...rows];
    const width = Math.max(...all.map(([name]) => name.length));
    for (const [name, users] of all) print(`${name.padEnd(width)}  ${users}`);
  }
  return EXIT.ok;
}

/** `holdfast database rotate`. */
export async function rotate(options: Options, user: string): Promise<number> {
  checkUserName(
    user,
    "Name an application's account. npx holdfast passwords change rotates holdfast's own.",
  );
  const operation = `Rotating the password of ${user}`;
  if (options.discardOld === true) {
    await onPrimary(options.data, operation, (query) => discardOldPassword(query, user));
    hint(`Only the newest password of ${user} is valid now. Open connections are not affected.`);
    return EXIT.ok;
  }
  const request = newPasswordRequest();
  const { databases, address } = await onPrimary(options.data, operation, async (query, at) => ({
    databases: await rotatePassword(query, user, request, options.replaceNew === true),
    address: at,
  }));
  const [database = null] = databases.length === 1 ? databases : [];
  print(urlOf(address, user, request.password, database));
  hint(SHOWN_ONCE);
  hint(
    'The old password remains valid. When all clients use the new one, run npx holdfast ' +
      `database rotate ${user} --discard-old.`,
  );
  explain(address);
  return EXIT.ok;
}
