import assert from 'node:assert/strict';
import { zonesOf } from '../../drills/kubernetes/zones.ts';
import { podsOf } from '../../platform/kubernetes/objects.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { slowTest } from '../tiers.ts';
import { drill, NAMESPACE, missingCommands } from './fixtures/drill.ts';
import { Installation } from './fixtures/installation.ts';

const installation = new Installation(NAMESPACE, ['scheduling.zones=required']);

/** Follows "Move a member" in docs/guides/kubernetes.md. */
async function moveReplica(): Promise<void> {
  const replica = (await installation.primary()) === 'mysql-2' ? 'mysql-1' : 'mysql-2';
  const volume = (): Promise<string> =>
    installation.run(['get', 'pvc', `data-${replica}`, '-o', 'jsonpath={.spec.volumeName}']);
  const before = await volume();
  await installation.run(['delete', 'pvc', `data-${replica}`, '--wait=false']);
  await installation.run(['delete', 'pod', replica], { timeoutMs: 180_000 });
  await installation.healthy();
  await installation.ready();
  assert.notEqual(await volume(), before);
  assert.deepEqual((await kubernetesStack(NAMESPACE).status()).warnings, []);
}

slowTest(
  'six nodes in three zones, and a whole zone lost: one member per zone; writes resume; nothing lost',
  { timeout: 1_200_000, skip: missingCommands('zone-kill') },
  async (t) => {
    const zones = zonesOf(await installation.list('nodes'));
    if (zones.size < 6 || new Set(zones.values()).size < 3)
      return t.skip('needs six nodes in three zones, as in fixtures/kind-zones.yaml');
    await installation.install(t);

    const pods = await installation.list('pods');
    // Redis is not checked, because separate zones are only a scheduling preference for it.
    const expected = { mysql: 3, sentinel: 3, web: 3, operator: 2, gateway: 2, edge: 2 };
    const zoneCounts = Object.keys(expected).map((workload) => [
      workload,
      new Set(podsOf(pods, workload).map(({ spec }) => zones.get(spec.nodeName ?? ''))).size,
    ]);
    assert.deepEqual(Object.fromEntries(zoneCounts), expected);
    await t.test('the loss of a zone', (sub) => drill(sub, 'zone-kill'));
    await t.test('a replica with a new volume returns to the free zone', moveReplica);
  },
);
