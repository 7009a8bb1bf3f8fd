import { setTimeout as sleep } from 'node:timers/promises';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import type { Cluster } from '../peers/cluster.ts';
import { holdfast } from '../peers/holdfast.ts';
import { writeGap } from '../peers/kill.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { APPLICATION, connectApplication } from '../servers/application.ts';

const TENANTS = 1000;
const TABLES = ['invoice', 'payment'];
const TIMINGS = [
  'BEFORE INSERT',
  'AFTER INSERT',
  'BEFORE UPDATE',
  'AFTER UPDATE',
  'AFTER DELETE',
] as const;
const TRIGGERS = TENANTS * TABLES.length * TIMINGS.length;
const DDL_MS = 1000;
/** More clients than gateways, so that one of them shares a gateway with the DDL. */
const CLIENTS = 4;

async function createTenant(root: SqlSession, schema: string): Promise<void> {
  await root.query(`CREATE DATABASE \`${schema}\``);
  await root.query(`USE \`${schema}\``);
  for (const table of TABLES) {
    await root.query(`CREATE TABLE ${table} (id INT AUTO_INCREMENT PRIMARY KEY, n INT)`);
    for (const [index, timing] of TIMINGS.entries())
      await root.query(`CREATE TRIGGER ${table}_${index} ${timing} ON ${table} FOR EACH ROW
        DO (SELECT MAX(n) FROM ${TABLES.find((other) => other !== table)})`);
  }
}

/** Returns the longest time that a `SELECT` takes while another client creates functions, ms. */
async function longestWait({ healthy, password }: Cluster, seconds: number): Promise<number> {
  const login = { port: (await healthy()).endpoint.port, password };
  using stack = new DisposableStack();
  const sessions: SqlSession[] = [];
  for (let count = 0; count <= CLIENTS; count += 1)
    sessions.push(stack.use(await connectApplication(login)));
  // A gateway's first statement waits for its first list of stored programs.
  await Promise.all(sessions.map((session) => session.query('DO 0')));
  const endsAt = performance.now() + 1000 * seconds;
  let longestMs = 0;
  const define = async (session: SqlSession): Promise<void> => {
    const name = `${APPLICATION}.stamp`;
    for (let count = 0; performance.now() < endsAt; count += 1) {
      const pause = sleep(DDL_MS);
      await session.query(`DROP FUNCTION IF EXISTS ${name}`);
      await session.query(`CREATE FUNCTION ${name}() RETURNS INT NO SQL RETURN NOW() > ${count}`);
      await pause;
    }
  };
  const read = async (session: SqlSession): Promise<void> => {
    while (performance.now() < endsAt) {
      const beganAt = performance.now();
      await session.query('SELECT 1');
      longestMs = Math.max(longestMs, performance.now() - beganAt);
      await sleep(2);
    }
  };
  await Promise.all(sessions.map((session, index) => (index === 0 ? define : read)(session)));
  return longestMs;
}

async function run({
  testBed,
  pairs,
  seconds,
  signal,
  say,
}: BenchContext): Promise<readonly Row[]> {
  const cluster = await holdfast(testBed);
  const measure = async (what: string): Promise<Record<'waits' | 'gaps', number[]>> => {
    const results = { waits: [] as number[], gaps: [] as number[] };
    for (let round = 1; round <= pairs; round += 1) {
      say(`${what}: run ${round} of ${pairs}`);
      results.waits.push(await longestWait(cluster, seconds));
      results.gaps.push(await writeGap(cluster, signal));
    }
    return results;
  };
  const schemas = Array.from({ length: TENANTS }, (_, index) => `tenant-${index}`);
  const forEach = async (act: typeof createTenant): Promise<void> => {
    using root = await (await cluster.healthy()).primary.root();
    for (const schema of schemas) {
      signal.throwIfAborted();
      await act(root, schema);
    }
  };
  const what = 'no triggers';
  const empty = await measure(what);
  say(`creating ${TENANTS} schemas`);
  await forEach(createTenant);
  const full = await measure(`${TRIGGERS} triggers`);
  say('dropping the schemas');
  await forEach(async (root, schema) => void (await root.query('DROP DATABASE ??', [schema])));
  return [
    rowOf('longest wait of another client', 'ms', full.waits, { what, values: empty.waits }),
    rowOf('write gap', 'ms', full.gaps, { what, values: empty.gaps, target: ['≤', 2] }),
  ];
}

export const tenants: Case = {
  name: 'gateway-tenants',
  says: `${TENANTS} schemas with ${TRIGGERS} triggers, with DDL once a second and a kill of the primary, against a cluster without them`,
  run,
};
