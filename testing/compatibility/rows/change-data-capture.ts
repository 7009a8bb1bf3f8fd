import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { createPool } from 'mysql2/promise';
import { run } from '../../../common/system/run.ts';
import { Child, type Launch } from '../../../drills/gateway/child.ts';
import { variablesOf, type Account } from '../../../drills/gateway/database.ts';
import { JDK, MAVEN, PYMYSQL, PYTHON, pythonPackages } from '../../../drills/gateway/toolchains.ts';
import { sourceOf } from '../application.ts';
import { buildJava } from '../java.ts';
import type { Client, Database, Row, Totals, Workload } from '../row.ts';

const PACKAGES = ['mysql-replication==1.0.17', ...PYMYSQL];
const PRINT_VERSION = "import importlib.metadata as m; print(m.version('mysql-replication'))";
const LOG_ONLY_ERRORS = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';

const WRITERS = 4;
const PAUSE_MS = 20;
const CATCH_UP_MS = 120_000;

/** Runs writers that insert tokens, and a CDC consumer that prints each token it receives. */
class Capture implements Workload {
  readonly errors: string[] = [];
  readonly #database: Database;
  readonly #consumer: Child;
  readonly #received: string[] = [];
  readonly #writers: Promise<unknown>;
  #isWriting = true;

  constructor(database: Database, launch: Launch) {
    [this.#database, this.#consumer] = [database, new Child(launch)];
    createInterface(this.#consumer.process.stdout).on('line', (line) => this.#received.push(line));
    const onExit = (): void => void this.errors.push(`It exited: ${this.#consumer.errors}`);
    void this.#consumer.ended.then(() => this.#isWriting && onExit());
    this.#writers = Promise.all(Array.from({ length: WRITERS }, () => this.#write()));
  }

  /** Waits until the consumer has a row that was written after the call. */
  async settle(): Promise<void> {
    const { asRoot, account, signal } = this.#database;
    const token = randomUUID();
    const deadline = performance.now() + CATCH_UP_MS;
    await asRoot(`INSERT INTO ${account.database}.entry VALUES ('${token}')`);
    while (!this.#received.includes(token) && this.errors.length === 0) {
      if (performance.now() > deadline) this.errors.push('It has stopped receiving rows');
      await sleep(100, undefined, { signal });
    }
  }

  async finish(): Promise<Totals> {
    const { asRoot, account } = this.#database;
    await this.#stopWriters();
    await this.settle();
    const rows = await asRoot(`SELECT token FROM ${account.database}.entry`);
    const received = new Set(this.#received);
    const found = rows.filter((row) => received.has(String(row['token']))).length;
    return {
      writes: rows.length,
      lost: rows.length - found,
      duplicated: this.#received.length - found,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#stopWriters(), this.#consumer[Symbol.asyncDispose]()]);
  }

  async #stopWriters(): Promise<void> {
    this.#isWriting = false;
    await this.#writers;
  }

  async #write(): Promise<void> {
    const pool = createPool({ uri: this.#database.account.url, allowPublicKeyRetrieval: true });
    while (this.#isWriting) {
      // An insert can fail during a failover. If GTID tags are off, the gateway cannot tell
      // whether an interrupted commit succeeded, and closes the connection. Ignore the error,
      // because the table itself shows which rows were committed.
      await pool
        .query('INSERT INTO entry VALUES (?), (?)', [randomUUID(), randomUUID()])
        .catch(() => undefined);
      await sleep(PAUSE_MS);
    }
    await pool.end().catch(() => undefined);
  }
}

const clientOf = (version: string, { argv, env }: Launch): Client => ({
  version: version.trim(),
  start: async (database, holdfast) => {
    const name = database.account.database;
    await database.asRoot(`CREATE TABLE ${name}.entry (token CHAR(36) PRIMARY KEY)`);
    const options = ['--role', 'cdc', '--json', '--databases', name];
    const created = await holdfast('account', 'create', `${name}_cdc`, ...options);
    const account = { ...(JSON.parse(created) as Account), database: name };
    const capture = new Capture(database, { argv, env: { ...env, ...variablesOf(account) } });
    try {
      // Wait for two rows. The first may arrive in the consumer's initial snapshot, so only the
      // second proves that it streams the binary log.
      await capture.settle();
      await capture.settle();
      return capture;
    } catch (error) {
      await capture[Symbol.asyncDispose]();
      throw error;
    }
  },
});

const GUIDE = '../guides/your-own-application.md#change-data-capture';

export const CHANGE_DATA_CAPTURE: readonly Row[] = [
  {
    id: 'debezium',
    title: 'Debezium Engine',
    needs: `[a \`cdc\` account](${GUIDE})`,
    toolchains: [JDK, MAVEN],
    install: async (context) => {
      const { argv } = await buildJava(context, 'Debezium', 'cdc', LOG_ONLY_ERRORS);
      return clientOf((await run([...argv, '--version'])).stdout, { argv });
    },
  },
  {
    id: 'python_replication',
    title: 'python-mysql-replication',
    needs: `[\`mysql.binlogCompatibility\` and a \`cdc\` account](${GUIDE})`,
    settings: { HOLDFAST_MYSQL_BINLOG_COMPATIBILITY: 'true' },
    toolchains: [PYTHON],
    install: async (context) => {
      const env = await pythonPackages(context, PACKAGES);
      const { stdout } = await run(['python3', '-c', PRINT_VERSION], { env });
      return clientOf(stdout, { argv: ['python3', sourceOf('cdc/consumer.py')], env });
    },
  },
];
