import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1Container } from '@kubernetes/client-node';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import type { SyncProxyReport } from '../../common/mysql/sync-proxy.ts';
import { Pods } from './pods.ts';
import { guardSyncProxies } from './sync-proxies.ts';

const HEALTHY: SyncProxyReport = {
  syncError: null,
  isStopping: false,
  syncingMs: null,
  syncs: 1,
  syncMs: 2,
};

const pod = (component: string, ordinal: number, ...containers: V1Container[]): Pod => ({
  metadata: {
    name: `${component}-${ordinal}`,
    uid: 'uid',
    resourceVersion: '1',
    labels: { 'app.kubernetes.io/component': component },
  },
  spec: { containers },
  status: { phase: 'Running' },
});

const MEMBER = pod('mysql', 0, { name: 'mysql' }, { name: 'sync-proxy' });
const OPERATOR = pod('operator', 0, { name: 'operator', env: [{ name: 'SYNC_PROXIES' }] });
const OLD_OPERATOR = pod('operator', 1, { name: 'operator' });

const refuse = (): Promise<SyncProxyReport> => Promise.reject(new Error('refused'));

async function pollWith(
  listed: readonly Pod[] | undefined,
  poll = (): Promise<SyncProxyReport> => Promise.resolve(HEALTHY),
): Promise<SyncProxyReport | undefined> {
  const pods = new Pods();
  if (listed !== undefined) pods.replace(listed);
  const proxies = guardSyncProxies(
    new Map([['mysql-0', { routes: [], poll }]]),
    pods,
    () => undefined,
  );
  return await (proxies.get('mysql-0') ?? assert.fail()).poll(700);
}

test('polls a sync proxy unless the pod is known to lack the container', async () => {
  assert.equal(await pollWith([OPERATOR, MEMBER]), HEALTHY);
  assert.equal(await pollWith([OPERATOR]), HEALTHY);
  assert.equal(await pollWith([OPERATOR, pod('mysql', 0, { name: 'mysql' })], refuse), undefined);
});

test('disables the sync proxies while an older operator may still run', async () => {
  const terminating = structuredClone(OLD_OPERATOR);
  Object.assign(terminating.metadata, { deletionTimestamp: new Date() });
  const evicted = Object.assign(structuredClone(OLD_OPERATOR), { status: { phase: 'Failed' } });
  assert.equal(await pollWith([OPERATOR, MEMBER, OLD_OPERATOR]), undefined);
  assert.equal(await pollWith([OPERATOR, MEMBER, terminating]), undefined);
  assert.equal(await pollWith([OPERATOR, MEMBER, evicted]), HEALTHY);
});

test('disables the sync proxies until the pods have been listed once', async () => {
  assert.equal(await pollWith(undefined), undefined);
});

test('reports the failure of a disabled sync proxy', async () => {
  const failed = { ...HEALTHY, syncError: 'EIO' };
  assert.equal(await pollWith([MEMBER, OLD_OPERATOR], () => Promise.resolve(failed)), failed);
  await assert.rejects(pollWith([MEMBER, OLD_OPERATOR], refuse), /refused/);
});
