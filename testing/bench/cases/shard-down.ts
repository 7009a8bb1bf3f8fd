import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';
import { cpuMsOf, signalGroup } from '../../../common/system/processes.ts';
import { percentile } from '../../../common/values/median.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { pathsIn } from '../../../platform/local/stack/layout.ts';
import { runningRecord } from '../../../platform/local/supervisor/record.ts';
import { shardOfId } from '../../../service/shards/map.ts';
import type { LoadResult } from '../load/result.ts';
import { rowOf } from '../results.ts';
import { alternate, type Case, type Subject } from '../rounds.ts';
import { threeShards } from '../servers/sharded-stack.ts';
import { PROPERTY } from './writes.ts';

const DOWN = 2;
const ROWS = 3000;
const BURST = 50;
const EVERY_MS = 6;
const REQUEST_MS = 30_000;
/** Time for the kernel to free the memory of the killed members. */
const EXIT_MS = 1000;
const HEAL_MS = 180_000;
/** Time for the writes that were held during the shard's outage to finish. */
const SETTLE_MS = 2000;

function send(url: string, method: string, signal: AbortSignal): Promise<Response> {
  if (method === 'GET') return fetch(url, { signal });
  const body = JSON.stringify({ ...PROPERTY, price: randomInt(1e6) });
  return fetch(url, { method, body, headers: { 'content-type': 'application/json' }, signal });
}

async function createRows(url: string, signal: AbortSignal): Promise<readonly number[]> {
  const create = async (): Promise<number> => {
    const response = await send(url, 'POST', signal);
    if (!response.ok) throw new Error(`Creating a row failed: ${await response.text()}`);
    return ((await response.json()) as { readonly id: number }).id;
  };
  const ids: number[] = [];
  while (ids.length < ROWS) ids.push(...(await Promise.all(Array.from({ length: BURST }, create))));
  return ids;
}

interface Load extends LoadResult {
  /**
   * Writes acknowledged by the shard that the benchmark takes down. Must be 0 during the outage.
   */
  readonly acknowledgedWrites: number;
}

/**
 * Requests random rows of all shards. Every fourth request is a PUT. The request rate is fixed,
 * because clients that wait for the unavailable shard would otherwise reduce the load.
 * @returns throughput, latency and failures of the requests to the other shards
 */
async function load(url: string, ids: readonly number[], seconds: number): Promise<Load> {
  const over = new AbortController();
  const startedAt = performance.now();
  const latencies: Promise<number>[] = [];
  let failed = 0;
  let acknowledgedWrites = 0;
  const request = async (id: number, method: string, signal: AbortSignal): Promise<boolean> => {
    const response = await send(`${url}/${id}`, method, signal);
    await response.arrayBuffer();
    return response.ok;
  };
  const timed = async (id: number, method: string): Promise<number> => {
    const sentAt = performance.now();
    if (!(await request(id, method, AbortSignal.timeout(REQUEST_MS)).catch(() => false)))
      failed += 1;
    return performance.now() - sentAt;
  };
  const untimed = async (id: number, method: string): Promise<void> => {
    const isOk = await request(id, method, AbortSignal.any([over.signal])).catch(() => false);
    if (isOk && method === 'PUT') acknowledgedWrites += 1;
  };
  for (let count = 0; count * EVERY_MS < seconds * 1000; count += 1) {
    await sleep(Math.max(0, startedAt + count * EVERY_MS - performance.now()));
    const [id = 0, method] = [ids[randomInt(ids.length)], count % 4 === 0 ? 'PUT' : 'GET'];
    if (shardOfId(id) === DOWN) void untimed(id, method);
    else latencies.push(timed(id, method));
  }
  const all = await Promise.all(latencies);
  over.abort();
  return {
    perSecond: all.length / seconds,
    p99Ms: percentile(all, 99),
    failed,
    acknowledgedWrites,
  };
}

/**
 * Runs `work` while all members of a shard are killed or frozen. Any member that the supervisor
 * restarts is frozen at once. Otherwise, the starting mysqld would take CPU time from the other
 * shards, and distort a benchmark that models separate machines.
 */
async function whileDown(
  shard: Stack,
  signal: 'SIGKILL' | 'SIGSTOP',
  work: () => Promise<Load>,
): Promise<Load> {
  const toMembers = (sent: NodeJS.Signals): void => {
    for (const { name, pid } of runningRecord(pathsIn(shard.dataDir).record)?.processes ?? [])
      if (shard.memberNames.includes(name)) signalGroup(pid, sent);
  };
  toMembers(signal);
  const again = setInterval(() => toMembers('SIGSTOP'), 20);
  try {
    await sleep(EXIT_MS);
    const result = await work();
    if (result.acknowledgedWrites > 0) throw new Error(`Shard ${DOWN} was not down.`);
    return result;
  } finally {
    clearInterval(again);
    toMembers('SIGCONT');
  }
}

export const shardDown: Case = {
  name: 'shard-down',
  notInProduction: 'it has several shards',
  says: "p99 of two shards' rows while all members of a third are down, compared with no fault",
  run: async (context) => {
    const shards = await threeShards(context.testBed);
    const url = `${shards[0].urls[0]}${API_PATH}`;
    const victim = shards[DOWN];
    if (victim === undefined) throw new Error(`There is no shard ${DOWN}.`);
    const ids = await createRows(url, context.signal);
    const { processes } = await shards[0].status();
    const webCpuMs = (): number =>
      processes.reduce((sum, { kind, pid }) => sum + (kind === 'web' ? cpuMsOf(pid ?? 0) : 0), 0);
    const cpu: Record<string, number[]> = { killed: [], frozen: [], 'no fault': [] };
    const measure = async (what: string, seconds: number): Promise<Load> => {
      const before = webCpuMs();
      const result = await load(url, ids, seconds);
      cpu[what]?.push(webCpuMs() - before);
      return result;
    };
    const down = (what: string, fault: 'SIGKILL' | 'SIGSTOP'): Subject => ({
      what,
      isWarm: true,
      run: async (seconds, signal) => {
        const result = await whileDown(victim, fault, () => measure(what, seconds));
        await victim.waitForHealth(HEAL_MS, signal);
        return await sleep(SETTLE_MS, result, { signal });
      },
    });
    const noFault: Subject = { what: 'no fault', run: (seconds) => measure('no fault', seconds) };
    const [killed, healthy, frozen] = await alternate(
      [down('killed', 'SIGKILL'), noFault, down('frozen', 'SIGSTOP')],
      context,
    );
    const p99s = (runs: readonly LoadResult[]): number[] => runs.map(({ p99Ms }) => p99Ms);
    const limit = { what: 'no fault', values: p99s(healthy), target: ['≤', 1.5] } as const;
    return Object.entries({ killed, frozen, 'no fault': healthy }).flatMap(([what, runs]) => [
      {
        ...rowOf(`p99, ${what}`, 'ms', p99s(runs), runs === healthy ? undefined : limit),
        failed: runs.reduce((sum, { failed }) => sum + failed, 0),
      },
      rowOf(`web CPU time, ${what}`, 'ms', cpu[what]?.slice(-runs.length) ?? []),
    ]);
  },
};
