import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { Child, type Launch } from '../../drills/gateway/child.ts';
import { JDK, MAVEN, missingToolchains } from '../../drills/gateway/toolchains.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { rows, run } from '../../gateway/testing/queries.ts';
import { SHOP } from '../harness/gateway.ts';
import { startBed } from '../oracle/servers/cluster.ts';
import { Stock } from '../oracle/servers/stock.ts';
import { buildJava } from './java.ts';

const FRAMEWORKS = ['Spring', 'jOOQ'];
const DRIVER_OPTIONS = {
  'default options': '',
  // With these options, Connector/J skips COMMIT and ROLLBACK if the server's status flags show no
  // open transaction.
  'local transaction state': '&useLocalSessionState=true&useLocalTransactionState=true',
};
const ALL = 'ok: 12356';
/**
 * Matches the output of a worker whose transaction was aborted and committed nothing. The worker
 * reports a deadlock (error 1213). Spring may report error 1305 instead, because its rollback to a
 * savepoint fails after a deadlock, as it does on a stock server.
 */
const NOTHING = /^error (1213|1305): $/;

interface Worker {
  readonly framework: string;
  /** The index of the statement before which the worker waits for the fault. */
  readonly point: number;
}

interface Target {
  readonly launch: Launch;
  readonly port: number;
  readonly options: string;
}

/**
 * Runs the workers to completion.
 * @returns each worker's statements and result. The result includes the steps that the worker
 * committed.
 */
async function runWorkers<T extends Worker>(
  { launch, port, options }: Target,
  workers: readonly T[],
  whilePaused?: (observer: Connection) => Promise<void>,
) {
  using observer = await connectSql({ ...SHOP, port, allowPublicKeyRetrieval: true });
  await run(
    observer,
    'DROP TABLE IF EXISTS visit, entry',
    'CREATE TABLE visit (worker INT PRIMARY KEY)',
    'CREATE TABLE entry (worker INT PRIMARY KEY, steps TEXT)',
    `INSERT INTO entry VALUES ${workers.map((_, id) => `(${id}, '')`).join()}`,
  );
  const account = `user=${SHOP.user}&password=${SHOP.password}&allowPublicKeyRetrieval=true`;
  await using child = new Child({
    argv: [...launch.argv, ...workers.map(({ framework, point }) => `${framework}:${point}`)],
    env: {
      DATABASE_URL: `jdbc:mysql://${SHOP.host}:${port}/${SHOP.database}?${account}${options}`,
    },
  });
  const lines: string[] = [];
  for await (const line of createInterface(child.process.stdout)) {
    if (line === 'paused') {
      await whilePaused?.(observer);
      child.process.stdin.end('\n');
    } else lines.push(line);
  }
  assert.equal(lines.length, workers.length, child.errors);
  const entries = await rows(observer, 'SELECT steps FROM entry ORDER BY worker');
  return workers.map((worker, id) => {
    const [outcome, ...statements] = lines[id]?.split('\t') ?? [];
    return { ...worker, statements, result: `${outcome}: ${String(entries[id]?.[0])}` };
  });
}

/**
 * Records the statements that each framework sends to a plain MySQL server, and plans two workers
 * per statement. Both workers pause before that statement until the fault is injected. For one of
 * the two, the test changes the rows that its transaction reads during the pause.
 */
async function planWorkers(stock: Target) {
  const controls = await runWorkers(
    stock,
    FRAMEWORKS.map((framework) => ({ framework, point: -1 })),
  );
  return controls.flatMap(({ framework, statements, result }) => {
    assert.equal(result, ALL);
    assert.match(statements.join(), /RELEASE SAVEPOINT.*ROLLBACK TO/i);
    const read = statements.findIndex((sql) => sql.includes('FROM visit'));
    const commit = statements.findIndex((sql) => /^COMMIT/i.test(sql));
    return statements.flatMap((sql, point) =>
      [false, true].map((isVisited) => {
        const isAborted = isVisited && point > read && point <= commit;
        return { framework, point, sql, isVisited, isAborted };
      }),
    );
  });
}

test(
  'nested Spring and jOOQ transactions that a fault interrupts either commit completely, or throw and commit nothing',
  { timeout: 900_000 },
  async (t) => {
    const [missing] = await missingToolchains([JDK, MAVEN]);
    if (missing !== undefined) return t.skip(`requires ${missing}`);
    const context = { note: (text: string) => t.diagnostic(text), signal: t.signal };
    const launch = await buildJava(context, 'Spring and jOOQ', 'nested');
    await using servers = new AsyncDisposableStack();
    const stock = servers.adopt(await Stock.start(), (one) => one.stop());
    const bed = servers.adopt(await startBed(), (one) => one.stop());
    await stock.root.query(`CREATE DATABASE shop; CREATE USER shop IDENTIFIED BY '${SHOP.password}';
    GRANT ALL ON shop.* TO shop`);
    const faults = { switchover: () => bed.switchover(), kill: () => bed.fail('SIGKILL') };

    for (const [title, options] of Object.entries(DRIVER_OPTIONS)) {
      const workers = await planWorkers({ launch, options, port: stock.port });
      // One row per selected worker, to insert into the `visit` table just before the fault. If the
      // worker has already read that table, the gateway's replay sees the extra row, and must abort
      // the transaction.
      const visits = workers.flatMap(({ isVisited }, id) => (isVisited ? [`(${id})`] : []));
      for (const [name, inject] of Object.entries(faults))
        await t.test(
          `${title}: transactions stay atomic through a primary ${name}, tested before each of ${visits.length} statements`,
          async () => {
            const ended = await runWorkers(
              { launch, options, port: bed.port },
              workers,
              async (observer) => {
                await run(observer, `INSERT INTO visit VALUES ${visits.join()}`);
                await inject();
              },
            );
            const wrong = ended
              .filter(({ isAborted, result }) =>
                isAborted ? !NOTHING.test(result) : result !== ALL,
              )
              .map(
                ({ framework, point, sql, result }) => `${framework}, ${point}. ${sql} → ${result}`,
              );
            assert.deepEqual(wrong, []);
          },
        );
    }
  },
);
