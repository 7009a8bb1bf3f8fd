import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Disks } from '../../drills/harness/disks.ts';
import { controlOf } from '../../operator/act/context.ts';
import { closeClients } from '../../operator/act/demote.ts';
import { sameEverywhere } from '../../operator/testing/load.ts';
import { valueOnEach } from '../../operator/testing/root.ts';
import {
  cluster,
  insertOn,
  nothingLost,
  operator,
  primary,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from '../../operator/testing/shared-cluster.ts';
import { clientOf } from '../../operator/testing/status.ts';
import { stateOf, waitUntilHealthy, writeInto } from '../harness/cluster.ts';
import { value } from '../harness/replication.ts';
import type { TestMember } from '../harness/servers.ts';

const SLEEPING = `SELECT COUNT(*) FROM performance_schema.processlist
  WHERE INFO LIKE 'SELECT SLEEP(60)%'`;
const missing = Disks.missingPrerequisite();
const OPTIONS = { timeout: 300_000, skip: missing === undefined ? false : `needs ${missing}` };
const client = await clientOf(operator);
const both = replicas();
const [victim] = both;
const disks = missing === undefined ? await moveToDisks() : undefined;
after(() => {
  disks?.close();
  rmSync(dirname(victim.directory.root), { recursive: true, force: true });
});

async function moveToDisks(): Promise<Disks> {
  for (const { name, directory, kill } of both) {
    cluster.down.add(name);
    await kill('SIGKILL');
    renameSync(directory.root, `${directory.root}.old`);
  }
  const opened = await Disks.open(dirname(victim.directory.root), [...cluster.down]);
  for (const { directory } of both)
    execFileSync('cp', ['-aT', `${directory.root}.old`, directory.root]);
  cluster.down.clear();
  await waitUntilHealthy(operator, 120_000);
  return opened;
}

async function fill({ name, directory }: TestMember, leftMiB = 0): Promise<void> {
  const reserve = join(directory.root, 'reserve');
  writeFileSync(reserve, Buffer.alloc(leftMiB * 2 ** 20), { flush: true });
  await disks?.fill(name);
  rmSync(reserve);
}

async function freeSpace(): Promise<void> {
  for (const { name } of both) disks?.empty(name);
  await waitUntilHealthy(operator, 120_000);
}

const identities = () => valueOnEach(both, 'SELECT @@server_uuid');

test(
  'replicas whose applier threads stopped on a full disk resume once space is freed, without being cloned',
  OPTIONS,
  async () => {
    const before = await identities();
    const events = watchEvents();
    await primary().run('CREATE TABLE holdfast.large (id INT PRIMARY KEY, body LONGBLOB)');
    await sameEverywhere(cluster.members);
    for (const member of both) await fill(member, 3);
    // The compressed transaction fits into the relay logs, but there is no space to apply it.
    await primary().run(
      'SET binlog_transaction_compression = ON',
      "INSERT INTO holdfast.large VALUES (1, REPEAT('x', 8e6))",
    );
    for (const { name } of both) {
      const text = `${name} is postponed: its replication applier stopped because its disk is full`;
      await within(40_000, text, () => events().includes(text));
    }
    await freeSpace();
    await insertOn(primary(), 'resumed');
    await sameEverywhere(cluster.members, 90_000);
    assert.deepEqual(await identities(), before);
  },
);

test(
  'a replica with errant transactions is not wiped for a re-seed until its disk has room for the clone',
  OPTIONS,
  async () => {
    const events = watchEvents();
    await fill(victim, 40);
    await writeInto(victim, 'CREATE DATABASE errant');
    await within(40_000, 'the refusal', () => /its disk lacks \d+ MiB for a clone/.test(events()));
    await victim.run('USE errant');
    await freeSpace();
    assert.match(events(), /was re-seeded/);
  },
);

test(
  "the status reports both replicas' full disks continuously for 40 s, and writes resume once space is freed",
  OPTIONS,
  async () => {
    const before = await identities();
    const load = await runningLoad();
    await Promise.all(both.map((member) => fill(member)));
    const remedies = new RegExp(both.map(({ name }) => `volume of ${name}`).join('.*'));
    await client.statusWhen('both disks', ({ decision }) => remedies.test(decision?.remedy ?? ''));
    for (let second = 0; second < 40; second += 1) {
      await sleep(1000);
      assert.match((await client.status()).decision?.reason ?? '', /disk is full/);
    }
    await freeSpace();
    await load.more(50, { timeoutMs: 120_000, why: () => stateOf(operator) });
    await nothingLost(load);
    assert.deepEqual(await identities(), before);
  },
);

test(
  'on a member with a full disk, the operator can still disconnect clients that are running a 60 kB statement',
  OPTIONS,
  async (t) => {
    t.after(freeSpace);
    using observer = await victim.connect('operator');
    using first = await victim.connect('service', { port: 'normal' });
    using second = await victim.connectAsRoot();
    const long = `SELECT SLEEP(60), LENGTH('${'x'.repeat(60_000)}')`;
    await fill(victim);
    const ended = [first, second].map((session) => assert.rejects(session.query(long)));
    await within(20_000, 'both statements', async () => (await value(observer, SLEEPING)) === 2);
    const { ok, text } = await client.order('/kill', {
      member: victim.name,
      session: first.threadId,
    });
    assert.ok(ok, text);
    await closeClients(operator.context, controlOf(operator.context, victim.name));
    await Promise.all(ended);
    await observer.query('DO 0');
  },
);
