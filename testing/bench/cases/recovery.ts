import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { signalProcess } from '../../../common/system/processes.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { fill, requireSpace } from '../large/fill.ts';
import { TIMEOUT_MS } from '../large/operations.ts';
import { figure, rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { startStack } from '../servers/stack.ts';

const SMALL_BYTES = 50e6;
const WRITERS = 16;

interface Recovery {
  readonly seconds: number;
  /** The codes of the events since the kill. */
  readonly events: readonly (string | undefined)[];
}

async function stackWith(context: BenchContext, bytes: number): Promise<Stack> {
  const { testBed, signal, say } = context;
  say(`starting a stack with ${figure(bytes / 1e6)} MB`);
  const { stack } = testBed.use(await startStack(testBed));
  await fill(stack, bytes, context);
  await stack.waitForHealth(TIMEOUT_MS, signal);
  return stack;
}

/**
 * Inserts rows continuously until the member fails. Killing the member then often leaves it with
 * unreplicated commits, which it must undo before it rejoins the cluster.
 */
async function write(stack: Stack, member: string): Promise<never> {
  using session = await stack.root(member);
  for (;;) await session.query('INSERT INTO bulk.t0 (text) VALUES (UUID())');
}

async function killAndRecover({ signal, seconds }: BenchContext, stack: Stack): Promise<Recovery> {
  const primary = await primaryOf(stack, signal);
  const { pid } = (await stack.process(primary)) ?? {};
  if (pid === undefined) throw new Error(`${primary} is not running.`);
  const writers = Array.from({ length: WRITERS }, () => write(stack, primary));
  await Promise.race([...writers, sleep(seconds * 1000, undefined, { signal })]);
  const killedMs = performance.now();
  const killedAt = new Date().toISOString();
  signalProcess(pid, 'SIGKILL');
  const wait = { what: `The recovery of ${primary}`, timeoutMs: TIMEOUT_MS, everyMs: 100, signal };
  return until(wait, async () => {
    const { operator } = await stack.status();
    if (operator?.situation !== 'healthy' || operator.primary === primary) return null;
    const elapsedMs = performance.now() - killedMs;
    const events = (await stack.status()).events.filter(({ at }) => at >= killedAt);
    return { seconds: elapsedMs / 1000, events: events.map(({ code }) => code) };
  });
}

async function measure(context: BenchContext): Promise<readonly Row[]> {
  const { gigabytes, pairs, say } = context;
  requireSpace(gigabytes);
  const largeStack = await stackWith(context, gigabytes * 1e9);
  const smallStack = await stackWith(context, SMALL_BYTES);
  const [small, large]: [Recovery[], Recovery[]] = [[], []];
  for (let pair = 1; pair <= pairs; pair += 1) {
    say(`pair ${pair} of ${pairs}`);
    small.push(await killAndRecover(context, smallStack));
    large.push(await killAndRecover(context, largeStack));
  }
  const seconds = (runs: readonly Recovery[]): number[] => runs.map((run) => run.seconds);
  const count = (what: string, code: string): Row =>
    rowOf(`${what} in ${2 * pairs} kills`, 'count', [
      [...small, ...large].filter(({ events }) => events.includes(code)).length,
    ]);
  return [
    rowOf(`from the kill until healthy, ${gigabytes} GB`, 's', seconds(large), {
      what: '50 MB',
      values: seconds(small),
      target: ['≤', 1.5],
    }),
    count('rewinds', 'REWIND_STARTED'),
    count('re-seeds', 'RESEED_STARTED'),
  ];
}

export const recovery: Case = {
  name: 'recovery',
  says: 'from kill -9 of a primary with 16 writers until healthy: 1 GB (--gigabytes) against 50 MB',
  run: measure,
};
