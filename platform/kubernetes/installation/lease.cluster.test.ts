import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAINTENANCE_LEASE } from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { makeNamespace } from '../../../operator/kubernetes/testing/cluster.ts';
import { Leadership } from './lease.ts';

test(
  'a renewal does not overwrite another holder, and ends the term',
  { timeout: 60_000 },
  async (t) => {
    const admin = await makeNamespace();
    t.after(() => admin.remove());
    const stop = new AbortController();
    t.after(() => stop.abort());
    const led = Promise.withResolvers<{ kube: Kube; ended: AbortSignal }>();
    const running = new Leadership(admin, () => undefined).run(
      (kube, ended) => led.resolve({ kube, ended }),
      stop.signal,
    );
    const { kube, ended } = await led.promise;
    await admin.patch('leases', MAINTENANCE_LEASE, { spec: { holderIdentity: 'another' } });
    await waitFor('the end of the term', () => ended.aborted);
    await assert.rejects(kube.get('leases', MAINTENANCE_LEASE), /no longer holds the Lease/);
    stop.abort();
    await running;
    assert.equal((await admin.get('leases', MAINTENANCE_LEASE)).spec.holderIdentity, 'another');
  },
);
