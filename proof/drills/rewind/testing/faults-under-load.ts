import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSameLineage } from '../../../../common/mysql/lineage.ts';
import type { StatusView } from '../../../../platform/status/view.ts';
import { connectSql } from '../../../harness/sql.ts';
import { waitFor } from '../../../harness/wait.ts';
import { TABLES, Writers } from './writers.ts';

/** Runs a statement as root on a member. @returns a line for each row */
type Query = (sql: string, member: string) => Promise<readonly string[]>;

/** A running installation with backups, on either platform. */
export interface Target {
  readonly query: Query;
  readonly operator: () => Promise<StatusView['operator']>;
  /** Returns a local port through which a gateway can be reached. */
  readonly gatewayPort: () => Promise<number>;
  readonly signal: (member: string, signal: 'KILL' | 'STOP' | 'CONT') => Promise<void>;
  /**
   * Cuts a member off the network.
   * @returns a function that ends the partition
   */
  readonly partition: (member: string) => Promise<() => Promise<void>>;
  /** Waits until a verified backup has all writes so far. */
  readonly backedUp: () => Promise<unknown>;
  /** Replaces the installation with a restore of its backup. */
  readonly restore: () => Promise<Query>;
}

const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];
const KINDS = ['kill', 'freeze', 'partition'] as const;
type Kind = (typeof KINDS)[number];
const WAIT_MS = 300_000;
const POLL_MS = 250;
/**
 * The pause between faults. The supervisor delays restarting a member that fails again too soon.
 */
const BETWEEN_FAULTS_MS = 3000;

/**
 * Builds the sequence of faults to inject.
 * @param counts the number of faults of each kind, as `KILLS,FREEZES,PARTITIONS`
 * @returns the faults, with the three kinds interleaved
 */
function faultsOf(counts: string): readonly Kind[] {
  assert.match(counts, /^\d+,\d+,\d+$/, 'REWIND_FAULTS must be KILLS,FREEZES,PARTITIONS');
  const numbers = counts.split(',').map(Number);
  return Array.from({ length: Math.max(...numbers) }, (_, round) =>
    KINDS.filter((_kind, index) => round < (numbers[index] ?? 0)),
  ).flat();
}

/** Waits until the cluster is healthy. @returns the primary's name */
async function healthy({ operator }: Target): Promise<string> {
  let primary = '';
  const isHealthy = async (): Promise<boolean> => {
    const view = await operator();
    primary = view?.primary ?? '';
    return view?.situation === 'healthy' || assert.fail(JSON.stringify(view?.decision));
  };
  await waitFor('a healthy cluster', isHealthy, WAIT_MS, POLL_MS);
  return primary;
}

async function inject(target: Target, kind: Kind, member: string): Promise<void> {
  const epoch = (await target.operator())?.epoch ?? assert.fail('No epoch');
  const hasFailedOver = async (): Promise<boolean> => {
    const view = await target.operator();
    return (view?.epoch ?? 0) > epoch && view?.primary !== null;
  };
  const reconnect = kind === 'partition' ? await target.partition(member) : undefined;
  try {
    if (kind !== 'partition') await target.signal(member, kind === 'kill' ? 'KILL' : 'STOP');
    await waitFor('a failover', hasFailedOver, WAIT_MS, POLL_MS);
  } finally {
    await reconnect?.();
    if (kind === 'freeze') await target.signal(member, 'CONT');
  }
}

/** The columns, indexes and checksum of each table. */
async function contentsOf(query: Query, member: string): Promise<readonly string[]> {
  const list = (view: string, column: string) =>
    query(
      `SELECT table_name, ${column} FROM information_schema.${view} WHERE table_schema = 'shop' ORDER BY 1, 2`,
      member,
    );
  const tables = (await query('SHOW TABLES FROM shop', member)).map((name) => `shop.${name}`);
  return [
    ...(await list('columns', 'column_name')),
    ...(await list('statistics', 'index_name')),
    ...(await query(`CHECKSUM TABLE ${tables.join()}`, member)),
  ];
}

async function startWriters(target: Target): Promise<Writers> {
  const login = { host: '127.0.0.1', user: 'shop', password: randomUUID(), database: 'shop' };
  const primary = await healthy(target);
  const account = [
    `CREATE USER shop IDENTIFIED BY '${login.password}'`,
    'GRANT ALL ON shop.* TO shop',
  ];
  for (const sql of ['CREATE DATABASE shop', ...TABLES, ...account])
    await target.query(sql, primary);
  await target.backedUp();
  const options = { ...login, allowPublicKeyRetrieval: true };
  return new Writers(async () => connectSql({ ...options, port: await target.gatewayPort() }));
}

/**
 * Injects each fault into the current primary, and asserts that no member is cloned.
 * @returns how often the old primary had to discard unreplicated transactions (a rewind)
 */
async function injectAll(
  t: TestContext,
  target: Target,
  writers: Writers,
  faults: readonly Kind[],
) {
  const uuids = () =>
    Promise.all(
      MEMBERS.map(async (name) => String(await target.query('SELECT @@server_uuid', name))),
    );
  let before = await uuids();
  let rewinds = 0;
  for (const kind of faults) {
    const enough = writers.acknowledged.length + 200;
    await sleep(BETWEEN_FAULTS_MS);
    await waitFor('more writes', () => writers.acknowledged.length > enough, WAIT_MS);
    const primary = await healthy(target);
    const began = Date.now();
    await inject(target, kind, primary);
    await healthy(target);
    const now = await uuids();
    const isRewound = now.join() !== before.join();
    const events = (await target.operator())?.events
      .slice(-40)
      .map(({ at, text }) => `${at} ${text}`);
    const cloned = MEMBERS.filter((_, at) => !isSameLineage(now[at] ?? '', before[at] ?? ''));
    assert.deepEqual(
      cloned,
      [],
      `A clone followed the ${kind} of ${primary}:\n${events?.join('\n')}`,
    );
    t.diagnostic(
      `${kind} of ${primary}: ${isRewound ? 'rewound' : 'nothing to drop'}, healthy after ${Date.now() - began} ms`,
    );
    rewinds += Number(isRewound);
    before = now;
  }
  return rewinds;
}

/**
 * Fails the primary repeatedly under load. Asserts that no member is cloned, that no write is lost,
 * and that all members and a restored backup have the same data.
 * @param counts the number of faults of each kind, as `KILLS,FREEZES,PARTITIONS`. The environment
 * variable REWIND_FAULTS overrides this value.
 */
export async function faultsUnderLoad(
  t: TestContext,
  target: Target,
  counts: string,
): Promise<void> {
  const faults = faultsOf(process.env['REWIND_FAULTS'] ?? counts);
  const writers = await startWriters(target);
  t.after(() => writers.stop());
  const rewinds = await injectAll(t, target, writers, faults);
  await writers.stop();
  const { acknowledged, schemaChanges } = writers;
  t.diagnostic(`${rewinds} rewinds, ${acknowledged.length} writes, ${schemaChanges} rounds of DDL`);
  assert.ok(rewinds > 0 && schemaChanges > 0, 'The run must include a rewind and DDL');

  const primary = await healthy(target);
  const rows = await target.query('SELECT n FROM shop.written', primary);
  const stored = new Set(rows.map(Number));
  assert.equal(stored.size, rows.length, 'A write was applied twice');
  assert.deepEqual(
    acknowledged.filter((n) => !stored.has(n)),
    [],
  );
  const expected = await contentsOf(target.query, primary);
  const [executed] = await target.query("SELECT REPLACE(@@gtid_executed, '\\n', '')", primary);
  for (const member of MEMBERS) {
    const hasAll = async () =>
      String(await target.query(`SELECT GTID_SUBSET('${executed}', @@gtid_executed)`, member)) ===
      '1';
    await waitFor(`${member} to catch up`, hasAll, WAIT_MS, POLL_MS);
    assert.deepEqual(await contentsOf(target.query, member), expected, member);
  }
  await target.backedUp();
  assert.deepEqual(await contentsOf(await target.restore(), 'mysql-0'), expected, 'the restore');
}
