import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { slowTest } from '../../testing/tiers.ts';
import { Random } from '../random.ts';
import { startSqlLoad } from './index.ts';
import { correctHistory, corrupted, partOf, WORKLOADS } from './testing/histories.ts';
import { assertPorcupineAgrees, skipWithoutGo } from './testing/porcupine.ts';
import { endpointsOn } from './testing/stock.ts';

const OPTIONS = { skip: skipWithoutGo, timeout: 900_000 };
const ALL_VERDICTS = [
  'lists Illegal',
  'lists Ok',
  'locks Illegal',
  'locks Ok',
  'registers Illegal',
  'registers Ok',
];

slowTest('Porcupine agrees on generated histories', OPTIONS, async (t) => {
  const random = new Random(1);
  const histories = Array.from({ length: 3000 }, () =>
    WORKLOADS.flatMap((workload) =>
      corrupted(random, correctHistory(random, workload, random.whole(2, 30))),
    ),
  );
  const counts = await assertPorcupineAgrees(histories);
  t.diagnostic(JSON.stringify(counts));
  assert.deepEqual(Object.keys(counts).sort(), ALL_VERDICTS);
});

slowTest(
  'Porcupine agrees on a recorded crash, and on corrupted copies of it',
  OPTIONS,
  async (t) => {
    await using server = await startPlainServer({ series: 'any' });
    const endpoints = await endpointsOn(server, 3);
    const load = await startSqlLoad({ endpoints, seed: 2, now: () => performance.now() });
    t.after(() => load.stop());
    await sleep(5000);
    await server.process.kill('SIGKILL');
    await server.start();
    await sleep(5000);
    const { operations } = await load.endRound();
    const random = new Random(2);
    const copies = Array.from({ length: 200 }, () =>
      WORKLOADS.flatMap((workload) => corrupted(random, partOf(operations, workload))),
    );
    const counts = await assertPorcupineAgrees([operations, ...copies]);
    t.diagnostic(`${operations.length} operations: ${JSON.stringify(counts)}`);
    assert.deepEqual(Object.keys(counts).sort(), ALL_VERDICTS);
  },
);
