import assert from 'node:assert/strict';
import { CLUSTER_LOAD, slowed } from '../../drills/api/load/load.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { Cluster } from '../../drills/kubernetes/cluster.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import { recordStore } from '../../platform/kubernetes/installation/stores.ts';
import { currentCounts } from '../../platform/kubernetes/scale.ts';
import { slowTest } from '../tiers.ts';
import { Installation, URLS } from './fixtures/installation.ts';
import {
  killReconcilerAtEachStep,
  requestAndLeave,
  untilRecorded,
} from './fixtures/maintenance.ts';

const NAMESPACE = 'scale-test';
const kube = new Installation(NAMESPACE, ['redis.sentinels=7', 'databases=[shop]']);
const cli = kube.start;

/**
 * Applies the settings, and waits until the maintenance reconciler has recorded a new operation for
 * them.
 */
async function apply(...settings: readonly string[]): Promise<void> {
  const { value: last } = await recordStore(kube).read();
  await kube.change(...settings);
  await untilRecorded(kube, ({ id }) => id !== last?.id);
}

/**
 * Waits until the current maintenance operation has ended.
 * @returns its progress messages
 */
async function untilEnded(): Promise<string> {
  const { progress } = await untilRecorded(kube, ({ outcome }) => outcome !== null);
  return progress.map(({ text }) => text).join('\n');
}

slowTest(
  'the same safety checks apply whether replica counts are changed with holdfast scale or in the settings',
  { timeout: 1_800_000 },
  async (t) => {
    await kube.install(t);
    const stack = await Cluster.find({ namespace: NAMESPACE, urls: URLS, commands: {} }, t.signal);
    t.after(() => stack.close());

    await t.test(
      'a deleted Secret is recreated if its database is declared in the settings',
      async () => {
        const exists = async () => (await kube.find('secrets', 'database-shop')) !== undefined;
        await waitFor('the Secret', exists, 120_000, 500);
        await kube.delete('secrets', 'database-shop');
        await waitFor('the new Secret', exists, 120_000, 500);
        assert.match((await cli('database', 'url', 'shop').ended).stdout, /^mysql:\/\/shop:/);
      },
    );

    await t.test(
      'scaling completes even if the CLI and the maintenance reconciler are killed midway',
      async (sub) => {
        await underLoad(sub, { stack, load: slowed(CLUSTER_LOAD, 5) }, async () => {
          await requestAndLeave(kube, 'scale', 'web=2');
          await killReconcilerAtEachStep(sub, kube);
          assert.match(await untilEnded(), /removing web-/);
          // Change one setting at a time, because applying the manifests is not atomic.
          await apply('redis.replicas=2');
          await killReconcilerAtEachStep(sub, kube);
          await apply('redis.replicas=2', 'redis.sentinels=3');
          await killReconcilerAtEachStep(sub, kube);
          assert.match(await untilEnded(), /sentinel: setting the count to 4[^]*count to 3/);
        });
        assert.deepEqual(await currentCounts(kube), {
          web: 2,
          edge: 2,
          redis: 2,
          sentinel: 3,
          reader: 0,
        });
      },
    );

    await t.test(
      'scaling is refused if there are too few nodes to schedule the requested pods or to keep them highly available',
      async () => {
        assert.match((await cli('scale', 'edge=3').ended).stderr, /kubectl label node [a-z]\S* /);
        await apply('redis.replicas=2', 'redis.sentinels=4');
        await untilEnded();
        await apply('redis.replicas=2', 'redis.sentinels=4', 'edge.replicas=3');
        await untilEnded();
        const { stdout } = await cli('status', '--json').ended;
        assert.match(
          stdout,
          /edge=3 needs 3 schedulable nodes.*sentinel=4 is not highly available/,
        );
        assert.deepEqual(await currentCounts(kube), {
          web: 2,
          edge: 2,
          redis: 2,
          sentinel: 3,
          reader: 0,
        });
      },
    );

    await t.test(
      'restores the previous replica count when a new pod cannot be scheduled',
      async () => {
        const template = { spec: { nodeSelector: { 'example.org/pool': 'none' } } };
        const updateStrategy = { type: 'OnDelete', rollingUpdate: null };
        await kube.patch('statefulSets', 'redis', { spec: { template, updateStrategy } });
        assert.match((await cli('scale', 'redis=3').ended).stderr, /redis-2 cannot be scheduled/);
        assert.equal((await currentCounts(kube)).redis, 2);
      },
    );
  },
);
