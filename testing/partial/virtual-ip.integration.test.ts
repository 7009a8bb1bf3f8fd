import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../common/names.ts';
import { signalGroup } from '../../common/system/processes.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { askRedis } from '../../platform/local/redis/client.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { portsFrom } from '../../platform/local/stack/layout.ts';
import { ask } from '../../service/testing/http.ts';
import { TestStack } from '../harness/test-stack.ts';
import { slowTest } from '../tiers.ts';
import { cutOffNamespace, NEEDS_ROOT, pause, slowDown } from './fixtures/faults.ts';
import { untilHealed, untilNamed } from './fixtures/status.ts';

/* Partial failures behind the virtual IP, and faults that a whole layer shares. */

const OPTIONS = { skip: NEEDS_ROOT };
const stack = await TestStack.create({ env: { HOLDFAST_EDGE_VIRTUAL_IP_ENABLED: 'true' } });
const ports = portsFrom(stack.config.basePort);
const WEB = [0, 1].map(ports.web);

before(() => NEEDS_ROOT || stack.start());
after(stack.discard);

const send = (method: string, path: string, body?: object) =>
  ask(stack.url, API_PATH + path, { method, agent: false, ...(body && { body }) });
const pidOf = async (name: string) => (await stack.processNamed(name)).pid ?? assert.fail(name);
const heldBy = (name: string) =>
  stack.until(`${name} to hold the address`, ({ virtualIp }) => virtualIp?.holder === name);

async function settled() {
  await untilHealed(stack.status);
  await heldBy('nginx-0');
}

test('the address leaves an nginx that cannot reach Koa, and returns', OPTIONS, async () => {
  await settled();
  {
    using _cut = cutOffNamespace(await pidOf('nginx-0'), WEB);
    await heldBy('nginx-1');
    await waitFor('a write', async () => (await send('POST', '', { address: 'a' })).status === 201);
    for (let count = 0; count < 10; count += 1)
      assert.equal((await send('POST', '', { address: 'b' })).status, 201);
    const [status, json, doctor] = await Promise.all([
      stack.output('status'),
      stack.output('status', '--json'),
      stack.run('doctor'),
    ]);
    assert.match(status, /^degraded: check nginx-0/m);
    assert.match(
      status,
      /^nginx-0 is withdrawn from service, because it cannot connect to any API/m,
    );
    assert.equal((JSON.parse(json) as { healthy: boolean }).healthy, false);
    assert.equal(doctor.code, 1);
    assert.match(doctor.stdout, /A read through nginx-0 failed/);
    assert.match(doctor.stdout, /succeeded through gateway-0, gateway-1, nginx-1\./);
  }
  await settled();
});

test('Redis gets a master again when its servers replicate in a cycle', OPTIONS, async () => {
  await settled();
  const masters = async () =>
    (await stack.status()).processes.filter(
      ({ kind, role }) => kind === 'redis' && role === 'master',
    );
  {
    using _frozen = pause(await pidOf('redis-0'));
    await waitFor('a failover', async () => (await masters()).length === 1, 60_000);
  }
  const { password } = readSecrets(`${stack.dataDir}/secrets.json`).redis;
  const roleOfFirst = () =>
    askRedis({ host: '127.0.0.1', port: ports.redis(0) }, { commands: ['ROLE'], password });
  await waitFor(
    'redis-0 to follow',
    async () => String(await roleOfFirst()).startsWith('slave'),
    60_000,
  );
  await untilHealed(stack.status);
  const [master = assert.fail('There is no master')] = await masters();
  const at = Date.now();
  {
    // The master restarts while no Sentinel responds, and so assumes that redis-0 is the master.
    const sentinels = await Promise.all([0, 1, 2].map((index) => pidOf(`sentinel-${index}`)));
    using _silent = pause(...sentinels);
    signalGroup(master.pid ?? 0, 'SIGKILL');
    await untilNamed(stack.status, new RegExp(`^${master.name} is running again`), at);
    assert.deepEqual(await masters(), []);
    for (const pid of sentinels) signalGroup(pid, 'SIGKILL');
  }
  await untilNamed(stack.status, /^redis-\d was made the Redis master/, at);
  await untilHealed(stack.status);
  assert.equal((await masters()).length, 1);
});

slowTest(
  'a write that waited in a paused nginx does not overwrite a later one',
  OPTIONS,
  async () => {
    await settled();
    const { id } = (await send('POST', '', { address: 'c', price: 100 })).json() as { id: number };
    const put = (price: number) => send('PUT', `/${id}`, { address: 'c', price });
    let old;
    {
      using _paused = pause(await pidOf('keepalived-0'), await pidOf('nginx-0'));
      old = put(200).then(({ status }) => status, String);
      await sleep(3000);
      assert.equal((await put(300)).status, 200);
      await sleep(12_000);
    }
    assert.notEqual(await old, 200);
    await settled();
    assert.deepEqual(
      await stack.query(`SELECT price + 0E0 FROM holdfast.property WHERE id = ${id}`),
      ['300'],
    );
  },
);

slowTest('the withdrawal of a slow nginx fails no keep-alive request', OPTIONS, async () => {
  await settled();
  const agent = new Agent({ keepAlive: true });
  const outcomes = new Set<string>();
  const read = () => ask(stack.url, API_PATH, { agent }).then(({ status }) => `${status}`, String);
  const done = new AbortController();
  const clients = Array.from({ length: 32 }, async () => {
    while (!done.signal.aborted) outcomes.add(await sleep(50).then(read));
  });
  try {
    await waitFor('a response', async () => outcomes.size > 0);
    {
      const at = Date.now();
      using _slow = slowDown(await pidOf('nginx-0'));
      await untilNamed(stack.status, /^nginx-0 is withdrawn/, at);
    }
    await settled();
  } finally {
    done.abort();
    await Promise.all(clients);
    agent.destroy();
  }
  assert.deepEqual([...outcomes], ['200']);
});

const SHARED_FAULTS = {
  MySQL: {
    cause: /^web-\d cannot reach the MySQL primary/,
    inject: async () =>
      pause(...(await Promise.all([0, 1, 2].map((one) => pidOf(`mysql-${one}`))))),
  },
  'every Koa process': {
    cause: /^nginx-\d cannot connect to any API process/,
    inject: async () => {
      const cuts = new DisposableStack();
      for (const name of ['nginx-0', 'nginx-1']) cuts.use(cutOffNamespace(await pidOf(name), WEB));
      return cuts;
    },
  },
};

for (const [layer, { cause, inject }] of Object.entries(SHARED_FAULTS))
  slowTest(
    `without ${layer}, nothing moves or restarts, and cached reads continue`,
    OPTIONS,
    async () => {
      await settled();
      await waitFor(
        'a cached response',
        async () => (await send('GET', '')).headers['x-cache'] === 'HIT',
      );
      await Promise.all(
        Array.from({ length: 8 }, () =>
          ask(stack.url, API_PATH, { headers: { 'cache-control': 'no-cache' } }),
        ),
      );
      const at = Date.now();
      {
        using _fault = await inject();
        await untilNamed(stack.status, cause, at);
        await sleep(10_000);
        assert.equal((await send('GET', '')).status, 200);
      }
      await untilHealed(stack.status);
      const moves = (await stack.status()).events.filter(
        ({ at: time, code = '' }) =>
          Date.parse(time) >= at && /VIRTUAL_IP|WITHDRAWN|EXITED|UNRESPONSIVE/.test(code),
      );
      assert.deepEqual(
        moves.filter(({ text }) => !text.startsWith('mysql-')),
        [],
      );
    },
  );
