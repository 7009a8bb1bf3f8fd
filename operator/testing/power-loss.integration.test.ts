import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { run } from '../../common/system/run.ts';
import { Disks } from '../../drills/harness/disks.ts';
import {
  anotherPrimary,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { NEEDS_STRACE, strace, SYNC_CALLS } from '../../testing/harness/strace.ts';
import { slowTest } from '../../testing/tiers.ts';
import { rowsOn, sameEverywhere } from './load.ts';
import { moveToOwnDisks, powerCycle } from './own-disks.ts';
import { valueOnEach } from './root.ts';
import {
  cluster,
  insertOn,
  observed,
  operator,
  proxyOf,
  queryUntil,
  replaceOperator,
  replicas,
  within,
} from './shared-cluster.ts';

const missing = Disks.missingPrerequisite();
const OPTIONS = { timeout: 400_000, skip: missing !== undefined && `requires ${missing}` };
const WITH_STRACE = { ...OPTIONS, skip: OPTIONS.skip || NEEDS_STRACE };
/** With `-I1`, strace exits without detaching, which can hang if the process was killed. */
const HANG_SYNCS = ['-I1', `--trace=${SYNC_CALLS}`, `--inject=${SYNC_CALLS}:delay_enter=300s`];
const ROTATE = "FLUSH LOCAL RELAY LOGS FOR CHANNEL ''";
const RECONNECT = ['STOP', 'START'].map((verb) => `${verb} REPLICA IO_THREAD FOR CHANNEL ''`);

const { members } = cluster;
await operator.stop();
const disks = missing === undefined ? await moveToOwnDisks(cluster, members) : undefined;
after(() => disks?.close());
replaceOperator();

/** The values that every later primary must have. */
const expected = new Set<string>();

async function insertRows(primary: TestMember, rows: number): Promise<void> {
  for (let row = 0; row < rows; row += 1) {
    const value = randomUUID();
    await insertOn(primary, value);
    expected.add(value);
  }
}

/** Stops the operator once both replicas leave their syncs to their proxies. @returns the primary */
async function settle(): Promise<TestMember> {
  const primary = cluster.member(await waitUntilHealthy(operator, 120_000));
  await within(30_000, 'both replicas to use their sync proxies', () =>
    replicas(primary)
      .map(observed)
      .every(({ status, work }) => status?.receiver.isProxied === true && work === undefined),
  );
  await sameEverywhere(members);
  await operator.stop();
  assert.deepEqual(await valueOnEach(replicas(primary), 'SELECT @@sync_relay_log'), [0, 0]);
  return primary;
}

/** @param faults are removed once all processes have received SIGKILL */
async function cutPower(faults: AsyncDisposableStack): Promise<void> {
  await Promise.all([
    ...members.map((member) => takeDown(cluster, member)),
    ...cluster.proxies.map((proxy) => proxy.process.kill('SIGKILL')),
    faults.disposeAsync(),
  ]);
  await powerCycle(cluster, disks ?? assert.fail(), members);
}

/** Checks that the replicas fail over by themselves with all rows, and that the primary rejoins. */
async function recoverWithout(primary: TestMember): Promise<void> {
  const checkRows = async (member: TestMember): Promise<void> =>
    assert.deepEqual(new Set((await rowsOn(member)).keys()), expected, member.name);
  for (const { name } of replicas(primary)) cluster.down.delete(name);
  replaceOperator();
  const successor = cluster.member(await anotherPrimary(operator, primary.name));
  await checkRows(successor);
  await insertRows(successor, 20);

  cluster.down.clear();
  await waitUntilHealthy(operator, 120_000);
  await sameEverywhere(members);
  for (const member of members) await checkRows(member);
  assert.doesNotMatch(textsOf(operator), /Re-seeding/);
}

test(
  'acknowledged writes survive a power loss of all members, even if the primary stays down',
  OPTIONS,
  async () => {
    const primary = await settle();
    // Block the appliers, so that the replicas have the writes only in their relay logs.
    await using locks = new AsyncDisposableStack();
    for (const replica of replicas(primary))
      await locks.use(await replica.connect('operator')).query('LOCK TABLES holdfast.probe READ');
    await insertRows(primary, 40);
    await cutPower(locks);
    await recoverWithout(primary);
  },
);

interface Checkpoint {
  readonly path: string;
  readonly position: number;
}

/** The relay log position at which the applier resumes after a restart. */
async function checkpointOf(replica: TestMember): Promise<Checkpoint> {
  const [text] = await valueOnEach(
    [replica],
    `SELECT CONCAT(Relay_log_name, ' ', Relay_log_pos) FROM mysql.slave_relay_log_info
      WHERE Channel_name = ''`,
  );
  const [name = '', position] = String(text).split(' ');
  return { path: join(replica.dataDir, name), position: Number(position) };
}

async function nextHeartbeat(replica: TestMember): Promise<void> {
  const sql = `SELECT COUNT_RECEIVED_HEARTBEATS
    FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;
  const heartbeats = async (): Promise<number> => Number((await valueOnEach([replica], sql))[0]);
  const before = await heartbeats();
  await queryUntil(20_000, 'a heartbeat', async () => (await heartbeats()) > before);
}

function newestRelayLog({ dataDir }: TestMember): string {
  const names = readFileSync(join(dataDir, 'relay.index'), 'utf8').trim().split('\n');
  return join(dataDir, names.at(-1) ?? '');
}

/** The statements that each replica runs just before it receives the unsynced transaction. */
const BEFORE_THE_TAIL: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'at most one rotation': [[], [ROTATE]],
  'a reconnection or two rotations': [RECONNECT, [ROTATE, ROTATE]],
  'rotations without a purge': [
    ['SET GLOBAL relay_log_purge = OFF', ROTATE, ROTATE, ROTATE],
    ['SET GLOBAL relay_log_purge = OFF', ROTATE, ...RECONNECT],
  ],
};

for (const [what, statements] of Object.entries(BEFORE_THE_TAIL)) {
  const declare = what === 'rotations without a purge' ? test : slowTest;
  declare(
    `replicas fail over after losing a relay log tail that they had applied, following ${what}`,
    WITH_STRACE,
    async () => {
      const primary = await settle();
      await insertRows(primary, 10);
      await sameEverywhere(members);
      await using faults = new AsyncDisposableStack();
      for (const [index, replica] of replicas(primary).entries()) {
        await replica.run(...(statements[index] ?? []));
        await nextHeartbeat(replica);
        faults.use(await strace(proxyOf(replica).process.pid, HANG_SYNCS));
      }
      // This commit is never acknowledged, but both replicas apply it.
      const value = randomUUID();
      void insertOn(primary, value).catch(() => undefined);
      expected.add(value);
      for (const replica of replicas(primary)) {
        await queryUntil(20_000, `the checkpoint of ${replica.name}`, async () => {
          if (!(await rowsOn(replica)).has(value)) return false;
          const { path, position } = await checkpointOf(replica);
          return path === newestRelayLog(replica) && position === statSync(path).size;
        });
        await replica.run('FLUSH LOCAL ENGINE LOGS');
      }
      const checkpoints = await Promise.all(replicas(primary).map(checkpointOf));
      await cutPower(faults);
      for (const { path } of checkpoints)
        assert.ok(!readFileSync(path).includes(value), `${path} has not lost its tail`);
      await recoverWithout(primary);
    },
  );
}

slowTest('acknowledged writes survive a power loss during a purge', WITH_STRACE, async () => {
  const primary = await settle();
  await using faults = new AsyncDisposableStack();
  for (const replica of replicas(primary))
    await replica.run(ROTATE, "STOP REPLICA SQL_THREAD FOR CHANNEL ''", ROTATE, ROTATE);
  await insertRows(primary, 40);
  for (const replica of replicas(primary)) {
    // A purge renames the new index into place before it syncs that file.
    const index = join(replica.dataDir, 'relay.index');
    await faults.use(await replica.connect('operator')).query('LOCK TABLES holdfast.probe READ');
    const trace = faults.use(await strace(replica.pid, ['-P', index, ...HANG_SYNCS]));
    void replica.run("START REPLICA SQL_THREAD FOR CHANNEL ''").catch(() => undefined);
    await within(20_000, 'the sync of the index', () => trace.output().includes('sync('));
    await run(['sync', replica.dataDir]);
  }
  await cutPower(faults);
  for (const { dataDir } of replicas(primary))
    assert.equal(statSync(join(dataDir, 'relay.index')).size, 0);
  await recoverWithout(primary);
});
