import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { LOOPBACK } from '../../../common/names.ts';
import { connectSql } from '../../../drills/harness/sql.ts';
import { primaryMovedFrom, primaryOf } from '../../../drills/stack/members.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { APPLICATION, application } from '../servers/application.ts';
import { sharedStack } from '../servers/stack.ts';

const CLIENTS = 4;
const ROWS = 2000;
const LIGHT_PAUSE_MS = 20;
const TARGET_MS = 3000;
const HEALTHY_MS = 600_000;

/**
 * Creates the table. Each batch client updates its own range of rows, and one more client, the
 * light writer, updates only row 0.
 */
const SETUP = [
  'DROP TABLE IF EXISTS batch',
  'CREATE TABLE batch (id INT PRIMARY KEY, n INT NOT NULL, pad CHAR(100) NOT NULL)',
  `INSERT INTO batch VALUES ${Array.from({ length: CLIENTS * ROWS + 1 }, (_, id) => `(${id}, 0, UUID())`).join()}`,
];

type Figures = Readonly<Record<'pauseMs' | 'lag' | 'batches' | 'light' | 'slowestMs', number>>;

/**
 * Updates the client's rows in a loop, and appends each write's duration to `latencies`. Client 0
 * updates a single row and pauses between writes.
 */
async function write(
  connection: Connection,
  client: number,
  latencies: number[],
  stop: AbortSignal,
): Promise<void> {
  const range = [(client - 1) * ROWS + 1, client * ROWS];
  while (!stop.aborted) {
    const began = performance.now();
    await connection.query('UPDATE batch SET n = n + 1 WHERE id BETWEEN ? AND ?', range);
    latencies.push(performance.now() - began);
    if (client === 0) await sleep(LIGHT_PAUSE_MS);
  }
}

async function loadAndKill(
  { testBed, seconds, signal, say }: BenchContext,
  connections: readonly Connection[],
): Promise<Figures> {
  const running = await sharedStack(testBed);
  const [light, batches]: [number[], number[]] = [[], []];
  const stop = new AbortController();
  const writing = Promise.all(
    connections.map((one, client) =>
      write(one, client, client === 0 ? light : batches, stop.signal),
    ),
  );
  await Promise.race([writing, sleep(seconds * 1000, undefined, { signal })]);
  const before = {
    batches: batches.length / seconds,
    light: light.length / seconds,
    slowestMs: Math.max(...light),
  };
  const name = await primaryOf(running, signal);
  const [primary, operator] = await Promise.all([running.process(name), running.operator()]);
  if (primary === null || operator === null) throw new Error('The stack failed before the kill.');
  const lags = operator.members
    .filter((one) => one.name !== name)
    .map((one) => one.lagSeconds ?? 0);
  light.length = 0;
  const killedAt = Date.now();
  process.kill(primary.pid, 'SIGKILL');
  await primaryMovedFrom({ stack: running, signal }, name, 500);
  stop.abort();
  await writing;
  for (const { at, text } of (await running.operator())?.events ?? [])
    if (Date.parse(at) >= killedAt) say(`${Date.parse(at) - killedAt} ms: ${text}`);
  return { ...before, lag: Math.min(...lags), pauseMs: Math.max(...light) };
}

async function measure(context: BenchContext): Promise<readonly Row[]> {
  const { testBed, pairs, signal, say } = context;
  const running = await sharedStack(testBed);
  const { password, port } = await application(testBed);
  const login = { host: LOOPBACK, port, user: APPLICATION, password, database: APPLICATION };
  const runs: Figures[] = [];
  for (let run = 1; run <= pairs; run += 1) {
    say(`run ${run} of ${pairs}`);
    const connections = await Promise.all(
      Array.from({ length: CLIENTS + 1 }, () =>
        connectSql({ ...login, allowPublicKeyRetrieval: true }),
      ),
    );
    try {
      for (const sql of SETUP) await connections[0]?.query(sql);
      runs.push(await loadAndKill(context, connections));
    } finally {
      for (const connection of connections) connection.destroy();
    }
    await running.waitForHealth(HEALTHY_MS, signal);
  }
  const all = (figure: keyof Figures): readonly number[] => runs.map((one) => one[figure]);
  return [
    rowOf('writes resume after', 'ms', all('pauseMs'), {
      what: 'limit',
      values: runs.map(() => TARGET_MS),
      target: ['≤', 1],
    }),
    rowOf('lag at the kill', 's', all('lag')),
    rowOf('batch job', 'transactions/s', all('batches')),
    rowOf('light writer', 'transactions/s', all('light')),
    rowOf('maximum latency of the light writer before the kill', 'ms', all('slowestMs')),
  ];
}

export const batchFailover: Case = {
  name: 'batch-failover',
  says: `kill -9 of the primary while ${CLIENTS} clients update ${ROWS} rows at a time beside a light writer`,
  run: measure,
};
