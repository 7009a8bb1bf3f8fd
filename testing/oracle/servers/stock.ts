import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { startPlainServer, type PlainServer } from '../../harness/stock-server.ts';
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
  readonly #server: PlainServer;
  readonly port: number;
  readonly root: Connection;
  readonly #databases = new Databases();
  readonly #runs = new Map<string, Promise<StockRun>>();
  #queue: Promise<unknown> = Promise.resolve();

  private constructor(server: PlainServer, root: Connection) {
    this.#server = server;
    this.port = server.port;
    this.root = root;
  }

  static async start(options: readonly string[] = []): Promise<Stock> {
    const server = await startPlainServer({ series: 'any', gtids: 'default', options });
    const root = await server.connect();
    await root.query('ALTER USER CURRENT_USER() ACCOUNT LOCK');
    return new Stock(server, root);
  }

  /**
   * Runs a test script on the stock MySQL server. An identical script gets the cached result, until
   * `endRound` clears the cache.
   * @throws Error if the script's schema or initial rows are invalid
   */
  run(script: Script): Promise<StockRun> {
    const key = JSON.stringify(script);
    return this.#runs.getOrInsertComputed(key, () => this.#enqueue(() => this.#run(script)));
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
    await this.#server[Symbol.asyncDispose]();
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
    const binlog = join(this.#server.directory, 'data', String(status?.['File']));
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
