import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  anotherPrimary,
  primaryOf,
  purgeBinlogs,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { rowsOn, sameEverywhere } from './load.ts';
import {
  cluster,
  insertOn,
  nothingLost,
  observed,
  operator,
  replicas,
  runningLoad,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 150_000 };

/**
 * Waits until the operator sees a primary. The operator shares the test's process, and stalls
 * whenever the test copies a data directory. After a stall, the operator must poll the members
 * again to find the primary.
 */
const primary = async (): Promise<TestMember> => {
  await waitFor('a primary', () => primaryOf(operator) !== undefined, STRICT);
  return cluster.member(primaryOf(operator) ?? '');
};
const texts = (): string => textsOf(operator);
const decision = (): string => JSON.stringify(operator.loop.decided);
/** Wait options with a long timeout, because a member without data takes longer to start. */
const PATIENT = { timeoutMs: 60_000, why: decision };

/** Kills a member and deletes its data directory. Its next start creates an empty one. */
async function wipe(member: TestMember): Promise<void> {
  await takeDown(cluster, member);
  rmSync(member.directory.data, { recursive: true, force: true });
}

/** Lets the supervisor restart members that were taken down, without changing their data. */
function bringBack(...members: readonly TestMember[]): void {
  for (const { name } of members) cluster.down.delete(name);
}

const insert = async (value: string): Promise<void> => insertOn(await primary(), value);

async function everywhere(value: string): Promise<void> {
  await waitUntilHealthy(operator, 60_000);
  await sameEverywhere(cluster.members);
  for (const member of cluster.members)
    assert.equal((await rowsOn(member)).get(value), 1, member.name);
}

test(
  'two wiped members are not bootstrapped as a new cluster while the member with the data is still down',
  LIMIT,
  async () => {
    await insert('only-copy');
    await sameEverywhere(cluster.members);
    const [slow, ...others] = cluster.members;
    assert.ok(slow !== undefined);
    await takeDown(cluster, slow);
    await Promise.all(others.map(wipe));
    bringBack(...others);
    await within(60_000, 'the operator to see the empty ones', () =>
      others
        .map(observed)
        .every(({ contact, status }) => contact.kind === 'answers' && status?.executed.size === 0),
    );
    await sleep(1000);
    assert.equal(primaryOf(operator), undefined);
    bringBack(slow);
    await waitFor(
      'a refusal',
      () =>
        /2 of 3 members must be fenced for a failover, but only 1 can be \(mysql-0\)/.test(
          decision(),
        ),
      { ...STRICT, ...PATIENT },
    );
    assert.match(decision(), /If it is permanently lost, run npx holdfast failover --accept-loss/);
    const plan = operator.loop.planLoss();
    assert.deepEqual([plan.member, plan.lost.size], ['mysql-0', 0]);
    await operator.loop.acceptLoss(plan.id);
    await everywhere('only-copy');
  },
);

test('a wiped primary is replaced, and rejoins as a replica', LIMIT, async () => {
  const victim = await primary();
  await insert('before-the-wipe');
  await wipe(victim);
  await anotherPrimary(operator, victim.name);
  await insert('while-it-is-wiped');
  bringBack(victim);
  await everywhere('before-the-wipe');
  await everywhere('while-it-is-wiped');
});

slowTest(
  'after an outage of all members, a member that lost its data is cloned instead of replicating thousands of transactions',
  LIMIT,
  async () => {
    const victim = await primary();
    {
      using root = await victim.connectAsRoot();
      await root.query('CREATE DATABASE history; CREATE TABLE history.step (id SERIAL)');
      await root.query('INSERT INTO history.step VALUES ();'.repeat(4000));
    }
    await insert('after-the-history');
    await sameEverywhere(cluster.members);
    await Promise.all(cluster.members.map((member) => takeDown(cluster, member)));
    rmSync(victim.directory.data, { recursive: true });
    // Start the two members with data first. The operator chooses to clone the wiped member only if
    // another replica can acknowledge commits meanwhile. Otherwise, the wiped member would catch up
    // from the binary logs.
    const others = cluster.members.filter((member) => member !== victim);
    bringBack(...others);
    await anotherPrimary(operator, victim.name);
    await within(60_000, 'an open replica', () =>
      others
        .map(observed)
        .every(({ status, work }) => status?.offline === false && work === undefined),
    );
    bringBack(victim);
    await within(90_000, 'the clone', () => texts().includes(`${victim.name} was re-seeded`));
    await everywhere('after-the-history');
  },
);

test(
  'a replica is re-seeded if the binary logs that it needs are purged, and a re-seed interrupted by kill -9 is repeated',
  LIMIT,
  async () => {
    const source = await primary();
    const [victim] = replicas(source);
    await takeDown(cluster, victim);
    await insert('purged');
    await Promise.all(cluster.members.filter((one) => one !== victim).map(purgeBinlogs));
    bringBack(victim);
    await within(
      60_000,
      'the copy to begin',
      () =>
        operator.context.journal.events.at(-1)?.text.startsWith(`Re-seeding ${victim.name}`) ===
        true,
    );
    assert.match(texts(), new RegExp(`${victim.name} lacks [\\d,]+ transactions?`));
    await sleep(100);
    await victim.kill('SIGKILL');
    await everywhere('purged');
  },
);

test(
  'loses no write when both replicas are wiped after the oldest binary logs were purged',
  LIMIT,
  async () => {
    const source = await primary();
    await purgeBinlogs(source);
    const load = await runningLoad();
    const victims = cluster.members.filter((member) => member !== source);
    await Promise.all(victims.map(wipe));
    bringBack(...victims);
    await load.more(50, PATIENT);
    assert.match(texts(), new RegExp(`${source.name} is the only member with data`));
    await nothingLost(load);
  },
);

test(
  'after an outage of all members, the two replicas restart and one is promoted while the old primary is still down',
  LIMIT,
  async () => {
    const load = await runningLoad();
    const last = await primary();
    await Promise.all(cluster.members.map((member) => takeDown(cluster, member)));
    bringBack(...cluster.members.filter((one) => one !== last));
    await anotherPrimary(operator, last.name);
    bringBack(last);
    await nothingLost(load);
  },
);
