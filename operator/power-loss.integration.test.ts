import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Disks } from '../proof/drills/stack/disks.ts';
import { anotherPrimary, takeDown, waitUntilHealthy } from '../proof/harness/cluster.ts';
import { rowsOn, sameEverywhere } from './testing/load.ts';
import { moveToOwnDisks } from './testing/own-disks.ts';
import {
  cluster,
  insertOn,
  operator,
  replaceOperator,
  replicas,
} from './testing/shared-cluster.ts';

const missing = Disks.missingPrerequisite();
const OPTIONS = { timeout: 400_000, skip: missing !== undefined && `requires ${missing}` };

test(
  'acknowledged writes survive a power loss of all members, even if the primary stays down',
  OPTIONS,
  async (t) => {
    const { members } = cluster;
    await operator.stop();
    const disks = await moveToOwnDisks(cluster, members);
    t.after(() => disks.close());
    replaceOperator();
    const primary = cluster.member(await waitUntilHealthy(operator, 120_000));
    await sameEverywhere(members);
    await operator.stop();

    // Block the appliers, so that the replicas have the writes only in their relay logs.
    using locks = new DisposableStack();
    for (const replica of replicas(primary))
      await locks.use(await replica.connect('operator')).query('LOCK TABLES holdfast.probe READ');
    for (let row = 0; row < 40; row += 1) await insertOn(primary, `row-${row}`);
    await Promise.all(members.map((member) => takeDown(cluster, member)));
    await disks.powerOff();
    for (const { name } of members) await disks.powerOn(name);

    for (const { name } of replicas(primary)) cluster.down.delete(name);
    replaceOperator();
    const successor = cluster.member(await anotherPrimary(operator, primary.name));
    assert.equal((await rowsOn(successor)).size, 40);

    cluster.down.clear();
    await waitUntilHealthy(operator, 120_000);
    await sameEverywhere(members);
    for (const member of members) assert.equal((await rowsOn(member)).size, 40, member.name);
  },
);
