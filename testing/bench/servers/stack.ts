import type { TimedRequest } from '../../../drills/api/load/requests.ts';
import { CONNECTIONS, Fleet } from '../../../drills/fleet/fleet.ts';
import { onThisMachine } from '../../../drills/fleet/local.ts';
import { applyConditions } from '../../../drills/production/conditions.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { OwnStack, type OwnStackOptions } from '../../../drills/stack/temporary-stack.ts';
import { runHoldfast } from './cli.ts';
import type { TestBed } from './test-bed.ts';

interface StartedStack extends AsyncDisposable {
  readonly own: OwnStack;
  readonly stack: Stack;
}

/** Starts a stack, under production conditions if `--production` is set. */
export async function startStack(
  testBed: TestBed,
  options: OwnStackOptions = {},
): Promise<StartedStack> {
  const { signal, say: note, production, slowDisk } = testBed;
  const settings = { ...slowDisk?.env, ...options.settings };
  await using starting = new AsyncDisposableStack();
  const own = starting.use(await OwnStack.create({ ...options, settings, production }));
  const stack = await own.start(signal);
  for (const { name, kind, pid } of (await stack.status()).processes)
    if (pid !== null && (kind === 'mysql' || kind === 'sync')) slowDisk?.check(name, pid);
  if (own.latency !== null) {
    const stage = { stack, own, signal, note, now: () => performance.now() };
    await applyConditions(stage, own.latency);
    let isInUse = true;
    const onEnd = ({ failure }: TimedRequest): void => {
      if (failure !== null && isInUse)
        testBed.invalidBecause ??= `A connection of --production failed: ${failure}`;
    };
    // The background clients only read. Their writes would disturb the benchmarks that count
    // commits and wait for the replicas to apply every commit.
    const plan = { host: await onThisMachine(stack), pooled: CONNECTIONS, isReading: true };
    starting.use(await Fleet.start(stage, { write: () => undefined, onEnd }, plan));
    starting.defer(() => void (isInUse = false));
  }
  const started = starting.move();
  return { own, stack, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

export const ROWS = 20_000;

/** Starts a stack like that of `npm start` on first use, and seeds it with {@link ROWS} rows. */
export const sharedStack = (testBed: TestBed): Promise<Stack> =>
  testBed.part('stack', async () => {
    testBed.say('starting a stack');
    const { stack } = testBed.use(await startStack(testBed));
    const seed = ['seed', '--rows', String(ROWS), '--seed', '0', '--data', stack.dataDir];
    await runHoldfast(seed, testBed.signal);
    return stack;
  });
