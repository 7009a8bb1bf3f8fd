import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { unlessAborted } from '../../common/mysql-client/async.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { argvOf, run, RunError, type RunOptions } from '../../common/system/run.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import { findSysbench, type FetchProgress } from '../../platform/local/programs/programs.ts';
import { portsFrom } from '../../platform/local/stack/layout.ts';
import { openSession } from '../queries.ts';
import type { Stage } from '../scenario.ts';
import { primaryOf, SYSBENCH_DATABASE } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';

/* A third-party application with its own database and account, and without holdfast's client. */

const USER = 'sysbench';
/** This password is visible on sysbench's command line, but only works on the temporary stack. */
const PASSWORD = randomUUID();
/** Transactions per second. A fixed rate leaves the replicas CPU time to catch up. */
const RATE = 40;
const RECONNECT_MS = 200;
const DDL_PAUSE_MS = 2000;

const portOf = ({ stack }: Stage, name: string): number =>
  portsFrom(stack.basePort).mysql(stack.memberNames.indexOf(name));

async function sysbench(
  stage: Stage,
  member: string,
  args: readonly string[],
  options: RunOptions,
): Promise<void> {
  let lastMessage = '';
  const report = ({ text }: FetchProgress): void => {
    if (text !== lastMessage) stage.note((lastMessage = text));
  };
  const program = await findSysbench({ cacheDir: CACHE_DIR, report, signal: stage.signal });
  await run(
    argvOf(program, [
      'oltp_read_write',
      '--mysql-host=127.0.0.1',
      `--mysql-port=${portOf(stage, member)}`,
      `--mysql-user=${USER}`,
      `--mysql-password=${PASSWORD}`,
      `--mysql-db=${SYSBENCH_DATABASE}`,
      '--tables=2',
      '--table-size=10000',
      ...args,
    ]),
    { ...options, env: program.env },
  );
}

/** Creates the database, the account and sysbench's tables. */
export async function install(stage: Stage): Promise<void> {
  const primary = await primaryOf(stage.stack, stage.signal);
  using sql = await stage.stack.root(primary);
  await sql.query(`DROP DATABASE IF EXISTS ${SYSBENCH_DATABASE}`);
  await sql.query(`CREATE DATABASE ${SYSBENCH_DATABASE}`);
  await sql.query(`CREATE USER IF NOT EXISTS ${USER} IDENTIFIED BY ?`, [PASSWORD]);
  await sql.query(`GRANT ALL ON ${SYSBENCH_DATABASE}.* TO ${USER}`);
  await sysbench(stage, primary, ['prepare'], { signal: stage.signal });
}

/** Uses a session of the application's account until the task ends or the signal aborts. */
export async function withSession<T>(
  stage: Stage,
  member: string,
  signal: AbortSignal,
  use: (sql: Connection) => Promise<T>,
): Promise<T> {
  using sql = await openSession(portOf(stage, member), PASSWORD, USER);
  signal.throwIfAborted();
  const task = sql.query(`USE ${SYSBENCH_DATABASE}`).then(() => use(sql));
  return await unlessAborted(task, signal);
}

/** Runs on one member until it fails or the signal aborts, and reports each success. */
type Work = (
  member: string,
  signal: AbortSignal,
  succeeded: (count: number) => void,
) => Promise<void>;

/** A client that is restarted on the current primary whenever it fails or the primary changes. */
export class Client implements AsyncDisposable {
  /** Commits or statements that have succeeded. */
  count = 0;
  readonly #stage: Stage;
  readonly #what: string;
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #lastError = 'none';

  constructor(stage: Stage, what: string, work: Work) {
    this.#stage = stage;
    this.#what = what;
    this.#running = this.#keepRunning(work);
  }

  async #keepRunning(work: Work): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await this.#runOnPrimary(work).catch((error: unknown) => {
        this.#lastError =
          error instanceof RunError
            ? (/^FATAL: .*/m.exec(error.output)?.[0] ?? 'it was restarted')
            : reasonOf(error);
      });
      await sleep(RECONNECT_MS);
    }
  }

  async #runOnPrimary(work: Work): Promise<void> {
    const { stack } = this.#stage;
    const member = await primaryOf(stack, this.#stop.signal);
    // Abort the work when the operator reports a new primary, because a frozen primary never closes
    // its connections.
    const moved = new AbortController();
    const watch = async (): Promise<void> => {
      if (((await stack.operator())?.primary ?? member) !== member) moved.abort();
    };
    using _watching = setInterval(() => void watch(), RECONNECT_MS);
    const signal = AbortSignal.any([moved.signal, this.#stop.signal]);
    await work(member, signal, (more) => (this.count += more));
  }

  /** Waits until `count` grows. @throws Error with the client's last error if it does not */
  async progresses(): Promise<void> {
    const { signal } = this.#stage;
    // Wait until `count` has increased twice, because the first increase may be for work from
    // before this call.
    for (let report = 0; report < 2; report += 1) {
      const before = this.count;
      await untilEffect(`Progress of ${this.#what}`, { signal }, () => {
        if (this.count > before) return true;
        throw new Error(`Last error of the client: ${this.#lastError}`);
      });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }
}

const RUN = ['--threads=4', `--rate=${RATE}`, '--time=0', '--report-interval=1', 'run'];

/** Commits in one of sysbench's reports, each of which covers one second. */
const commitsIn = (line: string): number =>
  Math.round(Number(/ tps: ([\d.]+)/.exec(line)?.[1] ?? 0));

/** Starts sysbench `oltp_read_write`. The client's `count` is the number of commits. */
export const startOltp = (stage: Stage): Client =>
  new Client(stage, 'sysbench', (member, signal, committed) =>
    sysbench(stage, member, RUN, { signal, onLine: (line) => committed(commitsIn(line)) }),
  );

/**
 * The DDL statements to run in a loop. Each succeeds whether or not the previous one committed, so
 * the loop can restart after a failover.
 */
const ONLINE_DDL = [
  'ALTER TABLE sbtest1 DROP INDEX k_1, ADD INDEX k_1 (k, pad), ALGORITHM = INPLACE, LOCK = NONE',
  'ALTER TABLE sbtest2 FORCE, ALGORITHM = INPLACE, LOCK = NONE',
  'ALTER TABLE sbtest1 DROP INDEX k_1, ADD INDEX k_1 (k), ALGORITHM = INPLACE, LOCK = NONE',
];

/** Rebuilds indexes and tables that sysbench is using. The client counts the DDL statements. */
export const startOnlineDdl = (stage: Stage): Client =>
  new Client(stage, 'online DDL', (member, signal, altered) =>
    withSession(stage, member, signal, async (sql) => {
      for (const statement of ONLINE_DDL) {
        await sql.query(statement);
        altered(1);
        await sleep(DDL_PAUSE_MS, undefined, { signal });
      }
    }),
  );
