import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import type { Connection } from 'mysql2/promise';
import { fetchJson } from '../../common/http.ts';
import { sharedNow } from '../../dashboard/server/clock.ts';
import type { LoadData } from '../../dashboard/server/proof.ts';
import { checkHistory } from '../history/check.ts';
import { textOf } from '../history/entry.ts';
import { isMarked, shownIn, type StoredProperty } from '../history/notes.ts';
import { countsOf, type Kind } from '../history/wrong.ts';
import { markedRows, openSession, removeRows } from '../sql.ts';
import { beganAt, MARKER_PREFIX } from './load.ts';
import type { CheckOrder, CheckReport } from './messages.ts';

/*
 * Compares the rows of each round on the primary with what was acknowledged, checks its whole
 * history, and deletes the rows. It has a thread of its own: no client may wait meanwhile.
 */

const AGAIN_MS = 1000;
const TIMEOUT_MS = 3000;
/** The operator looks at each member several times in this; a deposed primary is known by then. */
const KNOWN_MS = 1000;
/** Rows of an older round that nobody deletes are left of a load that was broken off. */
const LEFT_MS = 300_000;

const { operatorPort, sqlPorts, sqlPassword, sqlTls, folder } = workerData as LoadData;
const report = (said: CheckReport): void => parentPort?.postMessage(said, []);
/** Everything wrong that was found. */
const kinds: Kind[] = [];

/** The primary and its epoch, as the operator says. */
interface Known {
  readonly primary: string | null;
  readonly epoch: number | null;
}

const askOperator = async (): Promise<Known> =>
  (await fetchJson(operatorPort, '/status', TIMEOUT_MS)) as Known;

/** Does something on the primary. While there is none, or it dies meanwhile, it is tried again. */
async function onPrimary<T>(act: (sql: Connection, known: Known) => Promise<T>): Promise<T> {
  for (;;) {
    let sql: Connection | undefined;
    try {
      const known = await askOperator();
      const port = sqlPorts[known.primary ?? ''] ?? 0;
      sql = await openSession(port, sqlPassword, undefined, sqlTls);
      return await act(sql, known);
    } catch {
      await sleep(AGAIN_MS);
    } finally {
      sql?.destroy();
    }
  }
}

async function check({ marker, entries }: CheckOrder): Promise<void> {
  const checked = await onPrimary(async (sql, { primary, epoch }) => {
    const rows = await markedRows(sql, marker, TIMEOUT_MS);
    const text = textOf(marker, entries, { time: sharedNow(), rows: shownIn(marker, rows) });
    const { wrong } = checkHistory(text);
    if (wrong.length > 0) {
      await sleep(KNOWN_MS);
      const now = await askOperator();
      const isDeposed = now.primary !== primary || now.epoch !== epoch;
      if (isDeposed)
        throw new Error('Cannot verify the rows: the primary changed during the check.');
    }
    return { rows, text, wrong };
  });
  const { rows, text, wrong } = checked;
  kinds.push(...wrong.map(({ kind }) => kind));
  const file = join(folder, `${marker.replaceAll(' ', '-')}.jsonl`);
  if (wrong.length > 0) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(file, text);
  }
  const { lost, duplicated: twice, wrongReads } = countsOf(kinds);
  const found = { lost, twice, wrongReads, comparedAt: Date.now(), comparedRows: rows.length };
  report({ kind: 'compared', found, wrong: wrong.map((one) => one.text), file });
  await onPrimary((sql) => removeRows(sql, rows, TIMEOUT_MS));
  report({ kind: 'removed' });
}

const isLeft = ({ address }: StoredProperty): boolean =>
  isMarked(MARKER_PREFIX, address) && Date.now() - beganAt(address) > LEFT_MS;

let last: Promise<unknown> = onPrimary(async (sql) =>
  removeRows(sql, (await markedRows(sql, MARKER_PREFIX, TIMEOUT_MS)).filter(isLeft), TIMEOUT_MS),
);
parentPort?.on('message', (order: CheckOrder) => {
  last = last.then(() => check(order));
});
