import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { count, subtract } from '../../common/gtid/set.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  anotherPrimary,
  startCluster,
  stateOf,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { makeTable, sameEverywhere } from './load.ts';
import { valueOnEach } from './root.ts';

/* Tests `mysql.durability: received` by damaging relay logs as a power loss can. */

const cluster = await startCluster(3, { durability: 'received' });
after(() => cluster.stop());
const operator = cluster.operate();
await makeTable(cluster.member(await waitUntilHealthy(operator, 120_000)));

const INSERTS = Array<string>(40).fill('INSERT INTO holdfast.probe (value) VALUES (UUID())');
let rows = 0;

const within = (what: string, holds: () => boolean): Promise<void> =>
  waitFor(what, holds, { ...STRICT, why: () => stateOf(operator) });

function unapplied({ name }: TestMember): number {
  const { status } = operator.loop.observe().members.find((one) => one.name === name) ?? {};
  return status === undefined ? 0 : count(subtract(status.received, status.executed));
}

const relayLogOf = ({ dataDir }: TestMember): string =>
  join(
    dataDir,
    readdirSync(dataDir)
      .filter((name) => /^relay\.\d+$/.test(name))
      .sort()
      .at(-1) ?? '',
  );

/**
 * Returns a corrupted version of a relay log file.
 * @param applied the offset up to which the replica has applied the log
 */
type Damage = (log: Buffer, applied: number) => Buffer;

const DAMAGES: Readonly<Record<string, Damage>> = {
  'ends before the applied position': (log, applied) => log.subarray(0, applied - 5000),
  'is zeroed after the applied position': (log, applied) => log.fill(0, applied + 5000),
  'has a hole before the applied position': (log, applied) =>
    log.fill(0, applied - 6000, applied - 2000),
  'has a hole after the applied position': (log, applied) =>
    log.fill(0, applied + 2000, applied + 6000),
  'has only its header': (log) => log.subarray(0, 300),
};

async function roles() {
  const primary = cluster.member(await waitUntilHealthy(operator));
  return { primary, replicas: cluster.members.filter((one) => one !== primary) };
}

/** Commits 80 rows, and takes the replicas down when they have applied 40. */
async function cutPower(
  primary: TestMember,
  replicas: readonly TestMember[],
  damage: Damage,
): Promise<void> {
  await primary.run(...INSERTS);
  await sameEverywhere(cluster.members);
  // Wait until the applier has stored its position, which it does every 300 ms.
  await sleep(700);
  const logs = replicas.map(relayLogOf).map((file) => ({ file, applied: statSync(file).size }));
  using locks = new DisposableStack();
  for (const one of replicas)
    await locks.use(await one.connect('operator')).query('LOCK TABLES holdfast.probe READ');
  await primary.run(...INSERTS);
  rows += 80;
  await within('the relay logs', () => replicas.every((one) => unapplied(one) === 40));
  for (const one of replicas) await takeDown(cluster, one);
  for (const { file, applied } of logs) writeFileSync(file, damage(readFileSync(file), applied));
}

async function healed(): Promise<void> {
  cluster.down.clear();
  const { replicas } = await roles();
  await sameEverywhere(cluster.members);
  const found = await valueOnEach(cluster.members, 'SELECT COUNT(*) FROM holdfast.probe');
  assert.deepEqual(found.map(Number), [rows, rows, rows]);
  assert.deepEqual(
    (await valueOnEach(replicas, 'SELECT @@sync_relay_log')).map(Number),
    [10_001, 10_001],
  );
  assert.doesNotMatch(textsOf(operator), /Re-seeding/);
}

const refused = (): Promise<void> =>
  within('the refusal', () =>
    /mysql-\d and mysql-\d restarted/.test(operator.loop.decided?.reason ?? ''),
  );

for (const [what, damage] of Object.entries(DAMAGES)) {
  slowTest(`after a power loss, a replica rejoins even if its relay log ${what}`, {}, async () => {
    const { primary, replicas } = await roles();
    await cutPower(primary, replicas.slice(1), damage);
    await healed();
  });

  const declare = what === 'has only its header' ? test : slowTest;
  declare(`a failover waits for the last primary if each relay log ${what}`, {}, async () => {
    const { primary, replicas } = await roles();
    await cutPower(primary, replicas, damage);
    await takeDown(cluster, primary);
    for (const { name } of replicas) cluster.down.delete(name);
    await refused();
    await healed();
  });
}

slowTest(
  'an administrator can accept the loss of writes that the replicas had not synced',
  {},
  async () => {
    const { primary, replicas } = await roles();
    await cutPower(primary, replicas, (log, applied) => log.subarray(0, applied));
    await takeDown(cluster, primary);
    for (const { name } of replicas) cluster.down.delete(name);
    await refused();
    const plan = operator.loop.planLoss();
    assert.match(plan.text, /had not synced may be lost/);
    await operator.loop.acceptLoss(plan.id);
    await cluster.member(await anotherPrimary(operator, primary.name)).run(...INSERTS);
    await sameEverywhere(replicas);
  },
);
