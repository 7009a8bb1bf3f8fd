import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { sharedNow } from '../../../dashboard/server/clock.ts';
import type { LoadData, ShardOrder } from '../../../dashboard/server/test-load.ts';
import { markedRows, removeRows } from '../../queries.ts';
import { checkHistory } from '../history/check.ts';
import { formatHistory } from '../history/file-format.ts';
import { isMarked, observedRows, type StoredProperty } from '../history/record-requests.ts';
import { countsOf, type ViolationKind } from '../history/violation.ts';
import { beganAt, MARKER_PREFIX } from './load.ts';
import type { CheckRequest, CheckReport } from './messages.ts';
import { Primaries, TIMEOUT_MS } from './primaries.ts';

/*
 * Verifies each round of the dashboard's test load: compares the primaries' rows with the
 * acknowledged writes, checks the recorded responses for consistency, and deletes the test rows.
 * The checker runs in its own thread, so that it never delays the test clients.
 */

/**
 * Rows read from a replaced primary can look like a consistency violation. So before reporting a
 * violation, the checker waits this long and checks that the primary is unchanged. The wait gives
 * the operator several polls to report a failover.
 */
const KNOWN_MS = 1000;
/** Test rows older than this are leftovers from an interrupted load, and are deleted. */
const LEFT_MS = 300_000;

const data = workerData as LoadData;
const { directory } = data;
const report = (message: CheckReport): void => parentPort?.postMessage(message, []);
/** The kind of each violation found so far. */
const kinds: ViolationKind[] = [];

const primaries = new Primaries();
primaries.add(0, data);

/**
 * Checks the request history of one round of test load against the rows on all shards. Waits while
 * a shard has no primary.
 */
async function compare({ marker, entries }: CheckRequest) {
  for (;;) {
    const reads = (await primaries.inUse(entries)).map((shard) =>
      primaries.on(shard, async (sql, known) => {
        return { shard, known, rows: await markedRows(sql, marker, TIMEOUT_MS) };
      }),
    );
    const shards = await Promise.all(reads);
    const rows = shards.flatMap((one) => one.rows);
    const text = formatHistory(marker, entries, {
      time: sharedNow(),
      rows: observedRows(marker, rows),
    });
    const checked = { shards, rows, text, wrong: checkHistory(text).wrong };
    if (checked.wrong.length === 0) return checked;
    // Retry if the primary has changed, because an old primary lacks its successor's rows.
    await sleep(KNOWN_MS);
    const still = shards.map(({ shard, known }) => primaries.isStill(shard, known));
    if ((await Promise.all(still)).every(Boolean)) return checked;
  }
}

async function check(order: CheckRequest): Promise<void> {
  const { marker } = order;
  const { shards, rows, text, wrong } = await compare(order);
  kinds.push(...wrong.map(({ kind }) => kind));
  const file = join(directory, `${marker.replaceAll(' ', '-')}.jsonl`);
  if (wrong.length > 0) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(file, text);
  }
  const { lost, duplicated: twice, wrongReads } = countsOf(kinds);
  const found = { lost, twice, wrongReads, comparedAt: Date.now(), comparedRows: rows.length };
  report({ kind: 'compared', found, wrong: wrong.map((one) => one.text), file });
  await Promise.all(
    shards.map((one) => primaries.on(one.shard, (sql) => removeRows(sql, one.rows, TIMEOUT_MS))),
  );
  report({ kind: 'removed' });
}

const isLeft = ({ address }: StoredProperty): boolean =>
  isMarked(MARKER_PREFIX, address) && Date.now() - beganAt(address) > LEFT_MS;

async function removeLeft(shard: number): Promise<void> {
  await primaries.on(shard, async (sql) =>
    removeRows(sql, (await markedRows(sql, MARKER_PREFIX, TIMEOUT_MS)).filter(isLeft), TIMEOUT_MS),
  );
}

let last: Promise<unknown> = primaries
  .inUse()
  .then((shards) => Promise.all(shards.map(removeLeft)));
parentPort?.on('message', (order: CheckRequest | ShardOrder) => {
  if ('access' in order) primaries.add(order.shard, order.access);
  else last = last.then(() => check(order));
});
