import type { Account } from '../../../drills/gateway/database.ts';
import type { Database, Holdfast } from '../row.ts';

export const ORDERS = 10_000;

export const loginOptions = ({ host, port, user, password }: Account): readonly string[] => [
  `--host=${host}`,
  `--port=${port}`,
  `--user=${user}`,
  `--password=${password}`,
];

export const versionIn = (text: string): string => /\d+(\.\d+)+/.exec(text)?.[0] ?? text;

export async function administrator({ database }: Account, holdfast: Holdfast): Promise<Account> {
  const json = await holdfast(
    'account',
    'create',
    `${database}_admin`,
    '--role',
    'admin',
    '--json',
  );
  return { ...(JSON.parse(json) as Account), database };
}

/**
 * Creates the table as root, so that the tool under test is the first to log in with the account.
 */
export async function createOrders({ asRoot, account: { database } }: Database): Promise<void> {
  await asRoot(`CREATE TABLE ${database}.orders (id INT PRIMARY KEY, note TEXT, value INT)`);
  const rows = Array.from({ length: ORDERS }, (_, index) => `(${index + 1}, 'größe ${index}', 0)`);
  await asRoot(`INSERT INTO ${database}.orders VALUES ${rows.join()}`);
}

export const ordersIn = async ({ asRoot, account: { database } }: Database): Promise<string> =>
  (await asRoot(`TABLE ${database}.orders ORDER BY id`))
    .map((row) => JSON.stringify(row))
    .join('\n');
