import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { argvOf, run } from '../../../common/system/run.ts';
import { value } from '../../../testing/harness/replication.ts';
import { testPrograms } from '../../../testing/harness/servers.ts';
import { Stock } from '../../../testing/oracle/servers/stock.ts';

/** Runs the real `mysqldump`. @returns the path of the dump */
export async function mysqldump(file: string, options: readonly string[], password = '') {
  const { mysql } = await testPrograms();
  const command = [...mysql.command.slice(0, -1), `${mysql.command.at(-1)}dump`];
  const args = ['--no-defaults', '--user=root', `--result-file=${file}`, ...options];
  await run(argvOf({ ...mysql, command }, args), { env: { ...mysql.env, MYSQL_PWD: password } });
  return file;
}

/** Starts a stock MySQL server with GTIDs, no TCP port and no root password. */
export async function startSource() {
  const { mysql } = await testPrograms();
  const gtids = ['--gtid-mode=ON', '--enforce-gtid-consistency'];
  const stock = await Stock.start([...gtids, '--skip-networking', '--innodb-flush-method=nosync']);
  await stock.root.query('ALTER USER CURRENT_USER() ACCOUNT UNLOCK');
  const socketPath = await value<string>(stock.root, 'SELECT @@socket');
  const login = ['--no-defaults', '--user=root', `--socket=${socketPath}`];
  return {
    socketPath,
    /** Runs a script with the `mysql` client. */
    client: (input: string, ...options: readonly string[]) =>
      run(argvOf(mysql, [...login, ...options]), { env: mysql.env, input }),
    [Symbol.asyncDispose]: () => stock.stop(),
  };
}

/**
 * Loads shop.sql into a new server, and dumps it.
 * @param dumps maps each output file name in `directory` to its mysqldump options
 */
export async function dumpShop(
  directory: string,
  dumps: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  await using source = await startSource();
  await source.client(readFileSync(join(import.meta.dirname, 'shop.sql'), 'utf8'));
  await source.client("CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'source.invalid'");
  for (const [name, flags] of Object.entries(dumps))
    await mysqldump(join(directory, name), [`--socket=${source.socketPath}`, ...flags]);
}
