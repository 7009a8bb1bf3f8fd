import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Api } from '../../common/kubernetes-client/api.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { CLOCK } from '../operator.ts';
import { Pods } from './pods.ts';
import { cuttableApi, makeNamespace, type CutApi, type TestNamespace } from './testing/cluster.ts';
import { PodWatch } from './watch.ts';

const LIMIT = { timeout: 60_000 };
const MEMBER = { 'app.kubernetes.io/component': 'mysql' };
const RUNNING = {
  phase: 'Running',
  podIP: '192.0.2.1',
  containerStatuses: [
    {
      name: 'mysql',
      image: 'x',
      imageID: 'x',
      ready: true,
      restartCount: 0,
      state: { running: {} },
    },
  ],
};
let namespace: TestNamespace;
let proxy: CutApi;

before(async () => {
  namespace = await makeNamespace();
  proxy = await cuttableApi();
}, LIMIT);
after(async () => {
  await proxy.close();
  await namespace.remove();
}, LIMIT);

function watchThrough(
  api: Api,
  from?: string,
): {
  readonly pods: Pods;
  readonly watch: PodWatch;
  readonly troubles: string[];
} {
  const pods = new Pods();
  const troubles: string[] = [];
  const trouble = (text: string | undefined): void =>
    void (text !== undefined && troubles.push(text));
  const watch = new PodWatch({
    api,
    path: namespace.paths.pods(),
    labelSelector: 'app.kubernetes.io/name=holdfast',
    pods,
    clock: CLOCK,
    changed: () => undefined,
    trouble,
    ...(from === undefined ? {} : { from }),
  });
  watch.start();
  return { pods, watch, troubles };
}

test('the pod watch reports when a pod is created, started and deleted', LIMIT, async (t) => {
  const { pods, watch } = watchThrough(namespace.api);
  t.after(() => watch.stop());
  await namespace.pod('mysql-0', MEMBER);
  await waitFor('the pod', () => pods.get('mysql-0') !== undefined, STRICT);
  await namespace.setStatus('mysql-0', RUNNING);
  await waitFor('its status', () => pods.get('mysql-0')?.status?.phase === 'Running', STRICT);
  assert.equal(pods.notice('mysql-0').leaving, false);
  await namespace.api.call({
    verb: 'delete',
    path: namespace.paths.pods('mysql-0'),
    body: { gracePeriodSeconds: 0 },
  });
  await waitFor('the deletion', () => pods.notice('mysql-0').leaving, STRICT);
  await namespace.pod('mysql-0', MEMBER, RUNNING);
  await waitFor('the next pod in its place', () => !pods.notice('mysql-0').leaving, STRICT);
});

test('resumes the watch after its connection was cut, without missing events', LIMIT, async (t) => {
  const { pods, watch } = watchThrough(proxy.api);
  t.after(() => watch.stop());
  await waitFor('the list', () => watch.silentMs < 1000, STRICT);
  for (const name of ['web-a', 'web-b', 'web-c']) {
    proxy.cut();
    await namespace.pod(name, { 'app.kubernetes.io/component': 'web' });
    await waitFor(`${name} after a cut`, () => pods.get(name) !== undefined, STRICT);
  }
});

test(
  'the pod watch reconnects after receiving no data from the API server for ten seconds',
  LIMIT,
  async (t) => {
    const { pods, watch, troubles } = watchThrough(proxy.api);
    t.after(() => {
      proxy.mend();
      watch.stop();
    });
    await waitFor('the list', () => watch.silentMs < 1000, STRICT);
    proxy.silence();
    await namespace.pod('web-d', { 'app.kubernetes.io/component': 'web' });
    await waitFor('the silence to be long', () => watch.silentMs > 11_000, {
      ...STRICT,
      timeoutMs: 25_000,
    });
    proxy.mend();
    await waitFor('the pod that came meanwhile', () => pods.get('web-d') !== undefined, {
      ...STRICT,
      timeoutMs: 15_000,
    });
    assert.match(troubles.join(), /no data received for 10 s/);
  },
);

test('the pod watch lists all pods again if its resourceVersion has expired', LIMIT, async (t) => {
  const { pods, watch, troubles } = watchThrough(namespace.api, '1');
  t.after(() => watch.stop());
  await namespace.pod('web-e', { 'app.kubernetes.io/component': 'web' });
  await waitFor('the pod', () => pods.get('web-e') !== undefined, {
    ...STRICT,
    why: () => troubles.join(),
  });
});
