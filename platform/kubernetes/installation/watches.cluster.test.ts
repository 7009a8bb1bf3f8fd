import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { V1PolicyRule } from '@kubernetes/client-node';
import { maintenanceRules } from '../../../charts-ts/components/maintenance.ts';
import { DEFAULTS } from '../../../common/config/settings.ts';
import { MAINTENANCE_CONFIG_MAP } from '../../../common/deployment/kubernetes.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { accountApi, makeNamespace } from '../../../operator/kubernetes/testing/cluster.ts';
import { Watches } from './watches.ts';

const LIMIT = { timeout: 60_000 };
const RULES = maintenanceRules(DEFAULTS);

async function setUp(t: TestContext, rules: V1PolicyRule[]) {
  const admin = await makeNamespace();
  t.after(() => admin.remove());
  const account = new Kube(admin.name, await accountApi(admin, rules));
  await waitFor('the Role', () =>
    account.may({ namespace: admin.name, verb: 'list', resource: 'pods' }),
  );
  const logged: string[] = [];
  const watches = new Watches(account.api, (text) => logged.push(text), t.signal);
  const { mock } = t.mock.method(watches.changes, 'notify');
  const untilWoken = (times: number) => waitFor(`wakeup ${times}`, () => mock.callCount() >= times);
  return { admin, kube: watches.readsOf(account), logged, mock, untilWoken };
}

test(
  'an object that was read wakes the loops when it changes, but not for its readiness',
  LIMIT,
  async (t) => {
    const { admin, kube, logged, mock, untilWoken } = await setUp(t, RULES);
    const name = MAINTENANCE_CONFIG_MAP;
    assert.equal(await kube.find('configMaps', name), undefined);
    await admin.create('configMaps', { metadata: { name } });
    await untilWoken(1);
    await admin.patch('configMaps', name, { data: { operation: '{}' } });
    await untilWoken(2);
    await admin.delete('configMaps', name);
    await untilWoken(3);

    const labels = { app: 'mysql' };
    const template = {
      metadata: { labels },
      spec: { containers: [{ name: 'mysql', image: 'none' }] },
    };
    const spec = { replicas: 0, serviceName: 'mysql', selector: { matchLabels: labels }, template };
    await admin.create('statefulSets', { metadata: { name: 'mysql' }, spec });
    await waitFor('its status', async () =>
      Boolean((await admin.get('statefulSets', 'mysql')).status.updateRevision),
    );
    await kube.get('statefulSets', 'mysql');
    await admin.patch('statefulSets', 'mysql/status', {
      status: { replicas: 1, readyReplicas: 1 },
    });
    await admin.patch('statefulSets', 'mysql', { metadata: { annotations: { changed: 'yes' } } });
    await untilWoken(4);
    // Leaves time for a surplus wakeup to arrive.
    await sleep(300);
    assert.deepEqual({ wakeups: mock.callCount(), logged }, { wakeups: 4, logged: [] });
  },
);

test('with a Role that allows no watch, the loops keep polling', LIMIT, async (t) => {
  const rules = structuredClone(RULES);
  for (const rule of rules) rule.verbs = rule.verbs.filter((verb) => verb !== 'watch');
  const { kube, logged, untilWoken } = await setUp(t, rules);
  await kube.find('configMaps', MAINTENANCE_CONFIG_MAP);
  await untilWoken(3);
  assert.equal(logged.length, 1);
  assert.match(
    logged.join(),
    /^Polling until a watch succeeds\..+cannot watch resource "configmaps"/,
  );
});
