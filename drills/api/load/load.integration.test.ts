import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';
import { checkHistory, type HistoryVerdict } from '../history/check.ts';
import { formatHistory, type Entry } from '../history/file-format.ts';
import { MAY_LAG_MS } from '../history/reads.ts';
import { observedRows, recordRequests } from '../history/record-requests.ts';
import type { ViolationKind } from '../history/violation.ts';
import { Client } from './client.ts';
import { startLoad, type Load, type LoadOptions } from './load.ts';
import { figuresOf, type Requests } from './requests.ts';
import { MemoryService, type Faults } from './testing.ts';

const LIMIT = { timeout: 20_000 };
const ALL: LoadOptions = {
  writers: 4,
  readers: 6,
  contenders: 6,
  writePauseMs: 4,
  readPauseMs: 4,
  timeoutMs: 2000,
};
const PLAIN: LoadOptions = { ...ALL, contenders: 0 };
/** Enough requests for every kind of request to occur. */
const REQUESTS = 2000;
const now = (): number => performance.now();
/** A fixed random source that makes writers only create rows, and readers only request pages. */
const creating = (): number => 0.99;

interface Run {
  readonly options: LoadOptions;
  readonly leastMs?: number;
  readonly random?: () => number;
}

const CREATING: Run = { options: PLAIN, random: creating };

/** Runs the load against an in-memory service with injected bugs, and checks the history. */
async function loaded(
  faults: Faults,
  { options, leastMs = 0, random }: Run,
): Promise<{ requests: Requests; verdict: HistoryVerdict; service: MemoryService }> {
  const service = await MemoryService.start(faults);
  const entries: Entry[] = [];
  const notes = recordRequests('drill', now, (entry) => entries.push(entry));
  const context = { urls: [service.url], marker: 'drill', now, notes, ...(random && { random }) };
  const load = startLoad(context, options);
  try {
    await sleep(leastMs);
    await ended(load, REQUESTS);
  } finally {
    await load.stop();
    await service.stop();
  }
  const final = { time: now(), rows: observedRows('drill', service.properties) };
  return {
    requests: await load.stop(),
    verdict: checkHistory(formatHistory('drill', entries, final)),
    service,
  };
}

async function ended(load: Load, count: number): Promise<void> {
  while (load.count() < count) await sleep(10);
}

test(
  'load against a bug-free mock API yields no consistency violations, and uses one connection per client',
  LIMIT,
  async () => {
    const { requests, verdict } = await loaded({}, { options: ALL });
    assert.deepEqual([verdict.wrong, verdict.undecided], [[], 0]);
    assert.equal(figuresOf(requests).failed, 0);
    assert.ok(verdict.reads > 200, `${verdict.reads} reads compared`);
    for (const role of ['writer', 'contender']) {
      const its = requests.all.filter(({ worker }) => worker.startsWith(role));
      const actions = new Set(its.map(({ action }) => action));
      for (const action of ['create', 'replace', 'delete'] as const) {
        assert.ok(actions.has(action), `${role}: ${action}`);
      }
    }
    assert.equal(new Set(requests.all.map((one) => one.connection?.id)).size, 16);
    assert.ok(requests.all.every((one) => (one.connection?.localPort ?? 0) > 0));
  },
);

const isRow =
  (row: number) =>
  (address: string): boolean =>
    address === `drill ${row}`;

const MISTAKES: readonly (readonly [does: string, Faults, Run, found: readonly ViolationKind[]])[] =
  [
    ['loses an acknowledged row', { forget: isRow(5) }, CREATING, ['lost']],
    ['stores a row twice', { double: isRow(5) }, CREATING, ['duplicated']],
    [
      'returns stale pages',
      { stale: true },
      { options: PLAIN, leastMs: MAY_LAG_MS + 1000 },
      ['stale'],
    ],
    [
      'ignores idempotency keys',
      { forgetKeys: true },
      { options: ALL },
      ['idempotency', 'not linearizable'],
    ],
    ['acknowledges a change but skips it', { idle: 20 }, { options: ALL }, ['not linearizable']],
  ];

for (const [does, faults, run, found] of MISTAKES) {
  test(`the history checker detects an API that ${does}`, LIMIT, async () => {
    const {
      verdict: { wrong },
    } = await loaded(faults, run);
    assert.ok(
      wrong.some(({ kind }) => found.includes(kind)),
      JSON.stringify(wrong).slice(0, 1000),
    );
  });
}

test(
  'a POST whose connection is reset counts as one failed request, and is no consistency violation if its row was inserted anyway',
  LIMIT,
  async () => {
    const { requests, verdict, service } = await loaded({ hangUp: isRow(5) }, CREATING);
    const failed = requests.all.filter((one) => one.failure !== null);
    assert.deepEqual(
      failed.map(({ action, failure }) => [action, failure]),
      [['create', 'ECONNRESET']],
    );
    assert.equal(service.properties.filter(({ address }) => isRow(5)(address)).length, 1);
    assert.deepEqual(verdict.wrong, []);
  },
);

const silent = { marker: 'drill', now, notes: () => () => undefined };

test('every request fails when the service is down', LIMIT, async () => {
  const service = await MemoryService.start();
  const urls = [service.url];
  await service.stop();
  const load = startLoad({ ...silent, urls }, PLAIN);
  await ended(load, 10);
  const requests = await load.stop();
  const { acknowledgedWrites, failed } = figuresOf(requests);
  assert.deepEqual([acknowledgedWrites, failed], [0, requests.all.length]);
  assert.ok(requests.all.every((one) => one.failure === 'ECONNREFUSED'));
});

test(
  "load clients spread over two servers, and stopping one server fails only the requests on that server's connections",
  LIMIT,
  async () => {
    const there = await MemoryService.start();
    const gone = await MemoryService.start();
    const thereUrl = there.url;
    const goneUrl = gone.url;
    const load = startLoad({ ...silent, urls: [thereUrl, goneUrl], random: creating }, PLAIN);
    await ended(load, 200);
    await gone.stop();
    await ended(load, load.count() + 200);
    const { all } = await load.stop();
    await there.stop();
    const clientsOf = (url: string): number =>
      new Set(all.filter((one) => one.connection?.address === url).map((one) => one.worker)).size;
    assert.deepEqual([clientsOf(thereUrl), clientsOf(goneUrl)], [10, 5]);
    const failed = all.filter((one) => one.failure !== null);
    assert.deepEqual(
      failed.filter((one) => one.connection?.address !== goneUrl),
      [],
    );
  },
);

test('a client tries the next address when a connection attempt hangs', LIMIT, async (t) => {
  const there = await MemoryService.start();
  const { url } = there;
  // Make connection attempts hang: start a listener that never accepts, and fill its backlog with
  // two connections. The kernel then drops every further SYN.
  const listen = `net.createServer().listen(0, '127.0.0.1', 1, function () {
    fs.writeSync(1, String(this.address().port));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${LIMIT.timeout});
    this.close();
  })`;
  const silent = spawn(process.execPath, ['-e', listen]);
  t.after(() => silent.kill());
  const port = Number(await once(silent.stdout, 'data'));
  const queued = [0, 1].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
  await Promise.all(queued.map((socket) => once(socket, 'connect')));
  const client = new Client([`http://127.0.0.1:${port}`, url], 5000, {
    now,
    nextConnection: () => 1,
  });
  const response = await client.ask({ method: 'GET', path: `${API_PATH}?start=0&limit=1` });
  client.close();
  await there.stop();
  assert.ok(response.kind === 'whole', JSON.stringify(response));
  assert.equal(response.connection.address, url);
});
