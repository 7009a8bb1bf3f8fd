import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after } from 'node:test';
import { contentOf } from '../../../migrate/ddl/testing/content.ts';
import { set, TestStack } from '../../../testing/stack.ts';
import { type RunningCli, startCli, stdoutOf } from '../../harness/cli.ts';
import type { SqlSession } from '../../harness/sql.ts';
import type { PlainServer } from '../../harness/stock-server.ts';
import { waitFor } from '../../harness/wait.ts';
import { LEDGER, type Side, Writers } from './writers.ts';

export const STACK_OPTIONS = set('databaseOnly=true');

/** A stack for all tests of a file. Call it at the top level. */
export async function startStack(shards = 1): Promise<TestStack> {
  const stack = await TestStack.create({ maxShards: shards });
  await stack.start(...STACK_OPTIONS, ...set(`mysql.shards=${shards}`));
  // Also stop the stack on exit, because an error at the top level skips the `after` hooks.
  process.once('exit', () => stack.supervisor.child.kill());
  after(stack.kill);
  return stack;
}

/** Extracts the GRANT statements from the output of `holdfast migrate check`. */
export const grantsIn = (output: string): string =>
  (output.match(/^\s*GRANT .*?(?=;?$)/gm) ?? assert.fail(output)).join(';');

/** The migration of one database. Tests can share the stack and the source, one after another. */
export class TestBed implements AsyncDisposable {
  readonly stack: TestStack;
  readonly source: PlainServer;
  /** The name of both the database and the application's account. */
  readonly database: string;
  /** The password of the migration's account on the source. */
  readonly password = randomUUID();
  #options: readonly string[] = [];

  private constructor(stack: TestStack, source: PlainServer, database: string) {
    this.stack = stack;
    this.source = source;
    this.database = database;
  }

  /**
   * Creates the database and two accounts on the source: one for the application, and one for the
   * migration, which has no privileges yet.
   */
  static async create(stack: TestStack, source: PlainServer, database: string): Promise<TestBed> {
    const bed = new TestBed(stack, source, database);
    await source.sql(`CREATE DATABASE ${database}; USE ${database}; ${LEDGER};
      CREATE USER ${database} IDENTIFIED BY 'application';
      GRANT ALL ON ${database}.* TO ${database};
      CREATE USER move_${database} IDENTIFIED BY '${bed.password}'`);
    return bed;
  }

  get url(): string {
    return `mysql://move_${this.database}@127.0.0.1:${this.source.port}/${this.database}`;
  }

  /**
   * Grants exactly the privileges that `migrate check` prints.
   * @param options passed to `check` now, and to `start` later
   */
  async grant(...options: readonly string[]): Promise<void> {
    this.#options = options;
    const { stdout, stderr } = await this.command('check', this.url, ...options).ended;
    await this.source.sql(grantsIn(stdout + stderr));
  }

  /**
   * Starts `holdfast migrate …`. If the only argument is `start`, appends the source's URL and the
   * options that were passed to {@link grant}.
   */
  command(...args: readonly string[]): RunningCli {
    const rest = args.join() === 'start' ? [this.url, ...this.#options] : [];
    return startCli(['--data', this.stack.dataDir, 'migrate', ...args, ...rest], {
      HOLDFAST_SOURCE_PASSWORD: this.password,
    });
  }

  /** Runs a {@link command} that must succeed. @returns its output */
  migrate(...args: readonly string[]): Promise<string> {
    return stdoutOf(this.command(...args));
  }

  /**
   * The application's connection options for the source or the cluster. Connections to the cluster
   * go through the gateway.
   */
  readonly loginAt = (side: Side) => ({
    host: '127.0.0.1',
    port: side === 'source' ? this.source.port : this.stack.config.basePort + 6,
    user: this.database,
    password: 'application',
    database: this.database,
    allowPublicKeyRetrieval: true,
  });

  startWriters(): Writers {
    return new Writers(this.loginAt);
  }

  /** A root session in the database. */
  async root(side: Side): Promise<SqlSession> {
    const session = await (side === 'source' ? this.source : this.stack).connect();
    await session.query(`USE ${this.database}`);
    return session;
  }

  /** Waits until both sides have the same definitions and rows. Stop all writers first. */
  async untilEqual(): Promise<void> {
    const read = async (side: Side): Promise<readonly string[]> => {
      using root = await this.root(side);
      return await contentOf(root, this.database);
    };
    const isEqual = async (): Promise<boolean> => {
      assert.deepEqual(await read('cluster'), await read('source'));
      return true;
    };
    await waitFor('both sides to be equal', isEqual, 60_000, 1000);
  }

  /** Ends the migration in any phase, so that the next test can start one. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const step of ['cancel', 'finish'])
      if ((await this.command(step, '--yes').ended).code === 0) return;
  }
}
