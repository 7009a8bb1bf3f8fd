import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_COUNTS } from '../../../common/config/sections/counts.ts';
import { reservePorts } from '../../../drills/harness/ports.ts';
import { PORT_SPAN } from './config.ts';
import { claimPorts, hold, takenText } from './free-ports.ts';
import { allPorts, baseOf, portsFrom, syncProxyPorts } from './layout.ts';
import { wholeStatus, type KnownStatus } from './status.ts';

test("the stack's ports are distinct and within PORT_SPAN of the base port", () => {
  const ports = allPorts(18_000).map(({ port }) => port);
  assert.equal(new Set(ports).size, 23);
  assert.ok(ports.every((port) => port >= 18_000 && port < 18_000 + PORT_SPAN));
  assert.equal(baseOf(portsFrom(18_000).supervisor), 18_000);
});

test('with the maximum process counts, all ports are distinct and within PORT_SPAN of the base port', () => {
  const gateways = [18_006, 18_007, ...[0, 1, 2].map(portsFrom(18_000).gatewayMetrics)];
  const ports = [...allPorts(18_000, MAX_COUNTS.local).map(({ port }) => port), ...gateways];
  assert.deepEqual([ports.length, new Set(ports).size], [83, 83]);
  assert.ok(ports.every((port) => port >= 18_000 && port < 18_000 + PORT_SPAN));
  const { web, webMetrics } = portsFrom(18_000);
  assert.deepEqual(
    [web(0), web(1), webMetrics(0), webMetrics(1)],
    [18_040, 18_041, 18_050, 18_051],
  );
});

test("the sync proxies leave the API processes' metrics ports in place", () => {
  assert.deepEqual([10, 18, 19].map(portsFrom(18_000).webMetrics), [18_061, 18_069, 18_073]);
  const others = new Set(allPorts(18_000, MAX_COUNTS.local).map(({ port }) => `127.0.0.1:${port}`));
  const proxies = new Set(syncProxyPorts(18_000).map(({ host, port }) => `${host}:${port}`));
  assert.equal(proxies.size, 9);
  assert.ok(proxies.isDisjointFrom(others));
});

test('if ports are in use, the error lists those ports and names the setting for choosing others', () => {
  const two = [
    { port: 18_000, name: 'mysql-0' },
    { port: 18_010, name: 'mysql-0' },
    { port: 18_060, name: 'operator' },
  ];
  assert.equal(
    takenText(two, 'HOLDFAST_BASE_PORT=NUMBER'),
    'Ports 18000, 18010, 18060 (for mysql-0, operator) are in use by another program. ' +
      'Stop that program, or change ' +
      'them with HOLDFAST_BASE_PORT=NUMBER.',
  );
});

test('two stacks that start at the same moment do not get the same port', async (t) => {
  const basePort = await reservePorts();
  const port = basePort + PORT_SPAN;
  const release = await claimPorts({ httpPort: port, basePort });
  t.after(release);
  const message =
    `Port ${port} (for the API) is in use by another program. Stop that program, or change it ` +
    'with PORT=NUMBER.';
  await assert.rejects(claimPorts({ httpPort: port, basePort }), { name: 'Problem', message });
});

test('the status shows no roles while no process is running', async () => {
  const known: KnownStatus = {
    url: 'http://127.0.0.1:8000',
    dataDir: '/data',
    basePort: 18_000,
    pid: 1,
    startedAt: '2026-01-01T00:00:00.000Z',
    readySeconds: null,
    stopping: false,
    processes: [
      {
        name: 'mysql-0',
        kind: 'mysql',
        pid: null,
        port: 18_000,
        state: 'backing-off',
        restarts: 1,
        startedAt: null,
        health: 'unknown',
      },
    ],
    events: [{ at: 0, name: 'mysql-0', code: 'PROCESS_EXITED', text: 'ended by SIGKILL' }],
  };
  const status = await wholeStatus(known, 'secret');
  const [process] = status.processes;
  assert.deepEqual([process?.role, process?.lagSeconds, status.operator], [null, null, null]);
  assert.deepEqual(status.events, [
    { at: '1970-01-01T00:00:00.000Z', code: 'PROCESS_EXITED', text: 'mysql-0 ended by SIGKILL' },
  ]);
});

test("refuses to start when another program uses the migration follower's port", async (t) => {
  const basePort = await reservePorts();
  const other = await hold(basePort + 76);
  t.after(() => other?.close());
  await assert.rejects(
    claimPorts({ httpPort: basePort + 95, basePort }).then((release) => release()),
    {
      code: 'PORT_IN_USE',
      message: /\(for follower\) is in use/,
    },
  );
});
