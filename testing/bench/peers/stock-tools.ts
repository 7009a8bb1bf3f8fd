import { join } from 'node:path';
import { shellCommand } from '../../../common/servers/mysql/client.ts';
import { run } from '../../../common/system/run.ts';
import { testPrograms } from '../../harness/servers.ts';
import { type PlainServer, startPlainServer } from '../../harness/stock-server.ts';
import { APPLICATION } from '../servers/application.ts';

/* MySQL's own tools, on stock servers without replicas. */

const CLONE_PLUGIN = "INSTALL PLUGIN clone SONAME 'mysql_clone.so'";
/** The clone is complete, but no supervisor restarts the recipient. */
const NOT_RESTARTED = 3707;

/** The shell command of a client program, which is in the same directory as `mysql`. */
async function client(name: string, server: PlainServer, args: readonly string[]): Promise<string> {
  const { mysql } = await testPrograms();
  const command = [...mysql.command.slice(0, -1), join(mysql.command.at(-1) ?? '', '..', name)];
  const login = ['--no-defaults', '--user=root', `--socket=${server.socketPath}`];
  return shellCommand({ ...mysql, command }, [...login, ...args]);
}

const dumpCommand = (server: PlainServer, tables: readonly string[]): Promise<string> =>
  client('mysqldump', server, [
    '--single-transaction',
    '--set-gtid-purged=OFF',
    APPLICATION,
    ...tables,
  ]);

/** Runs MySQL's tools on the application's database of `source`. */
export class StockTools {
  readonly #source: PlainServer;
  readonly #target: PlainServer;
  readonly #signal: AbortSignal;

  private constructor(source: PlainServer, target: PlainServer, signal: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#signal = signal;
  }

  /** Starts the server that receives the copies. @param config further lines of its my.cnf */
  static async start(
    source: PlainServer,
    config: string,
    signal: AbortSignal,
  ): Promise<StockTools> {
    const target = await startPlainServer({ config });
    const address = `127.0.0.1:${source.port}`;
    await source.sql(`${CLONE_PLUGIN}; CREATE USER donor IDENTIFIED BY 'donor';
      GRANT BACKUP_ADMIN ON *.* TO donor`);
    await target.sql(`${CLONE_PLUGIN}; SET GLOBAL clone_valid_donor_list = '${address}'`);
    return new StockTools(source, target, signal);
  }

  /** Dumps some tables, by default all. */
  async dump(file: string, ...tables: readonly string[]): Promise<void> {
    await this.#shell(`${await dumpCommand(this.#source, tables)} >"$1"`, file);
  }

  /** Gives the target an empty database. */
  async empty(): Promise<void> {
    await this.#target.sql(
      `DROP DATABASE IF EXISTS ${APPLICATION}; CREATE DATABASE ${APPLICATION}`,
    );
  }

  async load(file: string): Promise<void> {
    await this.#shell(`${await client('mysql', this.#target, [APPLICATION])} <"$1"`, file);
  }

  async pipe(): Promise<void> {
    const load = await client('mysql', this.#target, [APPLICATION]);
    await this.#shell(`${await dumpCommand(this.#source, [])} | ${load}`);
  }

  async checksum(tables: readonly string[]): Promise<void> {
    await this.#target.sql(`USE ${APPLICATION}; CHECKSUM TABLE ${tables.join()}`);
  }

  async status(): Promise<void> {
    await this.#shell(await client('mysqladmin', this.#target, ['status']));
  }

  /** Replaces the target's data, and restarts it. */
  async clone(): Promise<void> {
    await this.#target
      .sql(`CLONE INSTANCE FROM donor@'127.0.0.1':${this.#source.port} IDENTIFIED BY 'donor'`)
      .catch((error: { errno?: number }) => {
        if (error.errno !== NOT_RESTARTED) throw error;
      });
    await this.#target.process.ended;
    await this.#target.start();
  }

  #shell(script: string, ...args: readonly string[]): Promise<unknown> {
    return run(['bash', '-o', 'pipefail', '-c', script, 'bash', ...args], { signal: this.#signal });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#target[Symbol.asyncDispose]();
  }
}
