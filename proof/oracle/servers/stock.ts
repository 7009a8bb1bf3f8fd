import { statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { argvOf, run } from '../../../common/system/run.ts';
import { freePorts } from '../../harness/ports.ts';
import { ServerProcess, startGuardian, type Guardian } from '../../harness/process.ts';
import { testPrograms } from '../../harness/servers.ts';
import { waitFor } from '../../harness/wait.ts';
import { Client } from '../client/client.ts';
import type { Response } from '../client/response.ts';
import type { Script } from '../script.ts';
import { Databases } from './databases.ts';

export interface Transcript {
  /** One response per step, up to the step at which the connection closed. */
  readonly responses: readonly Response[];
  /** The tables' rows and definitions after the session ended. */
  readonly tables: Response;
}

export interface StockRun extends Transcript {
  /** For each step, whether it wrote to the binary log. */
  readonly commits: readonly boolean[];
}

/** A mysqld with MySQL's own defaults. It runs one script at a time. */
export class Stock {
  readonly #guardian: Guardian;
  readonly port: number;
  readonly root: Connection;
  readonly #databases = new Databases();
  readonly #runs = new Map<string, Promise<StockRun>>();
  #queue: Promise<unknown> = Promise.resolve();

  private constructor(guardian: Guardian, port: number, root: Connection) {
    this.#guardian = guardian;
    this.port = port;
    this.root = root;
  }

  static async start(extraOptions: readonly string[] = []): Promise<Stock> {
    const { mysqld } = await testPrograms();
    const guardian = startGuardian('stock');
    const [port = 0] = await freePorts(1);
    const socketPath = join(guardian.directory, 'mysqld.sock');
    const options = [
      '--no-defaults',
      `--user=${userInfo().username}`,
      `--datadir=${join(guardian.directory, 'data')}`,
      // The default directory exists only where a package has installed MySQL.
      '--secure-file-priv=NULL',
      // MySQL's defaults, which some builds replace with utf8mb3.
      '--character-set-server=utf8mb4',
      '--collation-server=utf8mb4_0900_ai_ci',
      // All servers on a machine share the low fs.aio-max-nr limit.
      '--innodb-use-native-aio=OFF',
      ...extraOptions,
    ];
    await run(argvOf(mysqld, [...options, '--initialize-insecure']), { env: mysqld.env });
    const listen = [
      '--bind-address=127.0.0.1',
      `--port=${port}`,
      `--socket=${socketPath}`,
      '--mysqlx=OFF',
    ];
    const server = new ServerProcess(guardian, join(guardian.directory, 'mysqld.log'));
    server.spawn(argvOf(mysqld, [...options, ...listen]), { ...mysqld.env, TZ: 'UTC' });
    const connect = (): Promise<Connection> =>
      createConnection({ socketPath, user: 'root', multipleStatements: true });
    await waitFor(
      'the stock server',
      async () => (await connect()).end().then(() => true),
      90_000,
      100,
    );
    const root = await connect();
    await root.query('ALTER USER CURRENT_USER() ACCOUNT LOCK');
    return new Stock(guardian, port, root);
  }

  /**
   * Runs a script. The result is cached for identical scripts until the round ends.
   * @throws Error if the schema or the rows are invalid
   */
  run(script: Script): Promise<StockRun> {
    const key = JSON.stringify(script);
    const result = this.#runs.get(key) ?? this.#enqueue(() => this.#run(script));
    this.#runs.set(key, result);
    return result;
  }

  async globalVariables(): Promise<readonly RowDataPacket[]> {
    return (await this.root.query<RowDataPacket[]>('SHOW GLOBAL VARIABLES'))[0];
  }

  endRound(): Promise<void> {
    this.#runs.clear();
    return this.#enqueue(() => this.#databases.endRound(this.root));
  }

  async stop(): Promise<void> {
    this.root.destroy();
    await this.#guardian.end();
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #run(script: Script): Promise<StockRun> {
    const database = await this.#databases.reserve(this.root, script);
    await this.#databases.fill(this.root, database, script);
    const client = await Client.connect({ ...database, port: this.port }, script.capabilities);
    const [[status]] = await this.root.query<RowDataPacket[]>('SHOW BINARY LOG STATUS');
    const binlog = join(this.#guardian.directory, 'data', String(status?.['File']));
    const responses: Response[] = [];
    const commits: boolean[] = [];
    for (const step of script.steps) {
      const { size } = statSync(binlog);
      responses.push(await client.run(step));
      commits.push(statSync(binlog).size > size);
    }
    await client.end();
    return { responses, commits, tables: await this.#databases.release(this.root, database) };
  }
}
