import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1EndpointSlice } from '@kubernetes/client-node';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import type { List } from '../../common/kubernetes-client/resources.ts';
import { API_PATH } from '../../common/names.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { kubernetesHistory } from '../../platform/kubernetes/status/history.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import type { TableRow } from '../../platform/status/process.ts';
import { ask, cookieOf } from '../../service/testing/http.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { NAMESPACE, VIRTUAL_IP } from '../kubernetes/fixtures/drill.ts';
import { IMAGE, Installation } from '../kubernetes/fixtures/installation.ts';
import { cutOffNamespace, NEEDS_ROOT } from './fixtures/faults.ts';
import { pidIn } from './fixtures/pods.ts';
import { untilHealed, untilNamed } from './fixtures/status.ts';

/* The network rows of matrix.integration.test.ts. The nodes must run on this machine. */

const STORE = 'holdfast-backup-store';
const NO_PRIMARY = 'is withdrawn from service, because it cannot reach the MySQL primary';

const ROWS = [
  {
    kind: 'nginx',
    port: PORTS.web,
    service: 'edge',
    cause: 'is withdrawn from service, because it cannot connect to any API process',
  },
  { kind: 'web', port: PORTS.mysql, service: 'web', cause: NO_PRIMARY },
  { kind: 'gateway', port: PORTS.mysql, service: 'gateway', cause: NO_PRIMARY },
  { kind: 'redis', port: PORTS.redis, cause: 'cannot replicate from the Redis master' },
  { kind: 'sentinel', port: PORTS.redis, cause: 'cannot reach the Redis master' },
  { kind: 'backup', port: PORTS.mysql, cause: 'cannot reach any MySQL member' },
];

test(
  'a pod that is cut off from the next layer',
  { skip: NEEDS_ROOT || VIRTUAL_IP.skip },
  async (t) => {
    t.after(() => removeNamespace(STORE));
    const settings = [
      ...VIRTUAL_IP.settings,
      `backup.repository=${await startS3Pod(STORE, IMAGE)}`,
    ];
    const installation = new Installation(NAMESPACE, settings, [backupSecret()]);
    await installation.install(t);
    await installation.firstWrite(VIRTUAL_IP.url);
    const application = await Application.start(t, installation);
    const { status } = kubernetesStack(NAMESPACE);
    await installation.backedUp();

    const isEndpoint = async (service: string, pod: string): Promise<boolean> => {
      const path = `/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices`;
      const query = { labelSelector: `kubernetes.io/service-name=${service}` };
      const { items } = await installation.call<List<V1EndpointSlice>>(
        { verb: 'get', path },
        { query },
      );
      const endpoints = items.flatMap((slice) => slice.endpoints ?? []);
      return endpoints.some((one) => one.targetRef?.name === pod && one.conditions?.ready === true);
    };
    const addresses: string[] = [];
    const useApi = async (): Promise<void> => {
      const address = `street ${crypto.randomUUID()}`;
      const written = await ask(VIRTUAL_IP.url, API_PATH, {
        method: 'POST',
        body: { address },
        agent: false,
      });
      assert.equal(written.status, 201);
      addresses.push(address);
      const headers = { cookie: cookieOf(written) };
      const read = await ask(VIRTUAL_IP.url, String(written.headers.location), {
        headers,
        agent: false,
      });
      assert.deepEqual(
        [read.body.includes(address), read.headers['x-freshness']],
        [true, undefined],
      );
    };

    for (const { kind, port, service, cause } of ROWS)
      await t.test(kind, async (row) => {
        await untilHealed(status);
        const { processes, virtualIp } = await status();
        const isVictim = (one: TableRow): boolean =>
          kind === 'nginx'
            ? one.name === virtualIp?.holder
            : one.kind === kind && one.role !== 'master';
        const { name } = processes.find(isVictim) ?? assert.fail(`There is no ${kind}`);
        const pid = pidIn((await installation.get('pods', name)).metadata.uid);
        {
          using _cut = cutOffNamespace(pid, [port]);
          const at = Date.now();
          if (service !== undefined) {
            const hasLeft = async () => !(await isEndpoint(service, name));
            await waitFor(`${name} to leave its Service`, hasLeft, 60_000, 100);
            row.diagnostic(`${name} left its Service after ${Date.now() - at} ms`);
          }
          await untilNamed(status, new RegExp(`^${kind === 'backup' ? kind : name} ${cause}`), at);
          if (kind === 'nginx')
            await installation.untilStatus(
              'The move',
              (now) => ![name, null].includes(now.virtualIp?.holder ?? null),
            );
          for (let count = 0; count < 10; count += 1) await useApi();
          if (kind === 'gateway') await application.burst('SELECT 1');
        }
        await untilHealed(status);
      });

    const { events } = await kubernetesHistory(installation);
    const acquired = events.filter(({ code }) => code === 'VIRTUAL_IP_ACQUIRED');
    assert.ok(new Set(acquired.map(({ process }) => process)).size > 1, JSON.stringify(acquired));
    const stored = await installation.query(
      "SELECT address FROM property WHERE address LIKE 'street %'",
    );
    assert.deepEqual(stored.trim().split('\n').toSorted(), addresses.toSorted());
    const { stdout } = await installation.start('doctor').ended;
    assert.match(
      stdout,
      /A read from MySQL succeeded through edge-\S+, edge-\S+, gateway-0, gateway-1\./,
    );
    assert.deepEqual(await installation.restarts(), []);
  },
);
