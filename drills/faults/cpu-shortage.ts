import { setTimeout as sleep } from 'node:timers/promises';
import { recordRequests } from '../api/history/record-requests.ts';
import { slowed, startLoad, type LoadOptions } from '../api/load/load.ts';
import { newMarker, removeRowsOf } from '../run.ts';
import type { Fault, DrillContext, DrillSpec } from '../scenario.ts';
import { primaryMovedFrom, primaryOf } from '../stack/members.ts';
import { epochOf } from './failovers.ts';
import { inSteps } from './steps.ts';

const DEFAULT_MINUTES = 10;
/**
 * Multipliers for the pause between each client's requests, from the lightest load to the full
 * load.
 */
const SLOWDOWNS = [16, 8, 4, 2, 1] as const;
const TRIAL_MS = 8000;
/** The stack counts as keeping up with a load if 90% of the requests take less than this. */
const SERVED_MS = 300;

/** The platform-specific operations of the CPU shortage drills. */
export interface CpuShortage<S extends DrillContext> {
  /** Takes two thirds of the CPU away until the result is disposed. */
  readonly throttle: (stage: S) => Disposable | Promise<AsyncDisposable>;
  /** Maps each process or pod to a value that changes when it restarts. */
  readonly starts: (stage: S) => Promise<ReadonlyMap<string, string>>;
  /** Sends SIGKILL to a member's mysqld. */
  readonly kill: (stage: S, member: string) => Promise<void>;
}

async function isServed(
  stage: DrillContext,
  options: LoadOptions,
  marker: string,
): Promise<boolean> {
  const { stack, now, signal } = stage;
  const notes = recordRequests(marker, now, () => undefined);
  const load = startLoad({ urls: stack.urls, marker, now, notes }, options);
  await sleep(TRIAL_MS, undefined, { signal }).catch(() => undefined);
  const { all } = await load.stop();
  signal.throwIfAborted();
  const slow = all.filter(({ startedMs, endedMs }) => endedMs - startedMs > SERVED_MS);
  return slow.length < all.length / 10 && all.every(({ failure }) => failure === null);
}

/**
 * Doubles the load for as long as the throttled stack keeps up. Falls back to the lightest load.
 */
const servableLoad =
  <S extends DrillContext>({ throttle }: CpuShortage<S>) =>
  async (stage: S, full: LoadOptions): Promise<LoadOptions> => {
    await using cleanup = new AsyncDisposableStack();
    await using _throttled = await throttle(stage);
    let served: number = SLOWDOWNS[0];
    for (const slowdown of SLOWDOWNS.slice(1)) {
      const marker = newMarker();
      cleanup.defer(() => removeRowsOf(stage, marker));
      if (!(await isServed(stage, slowed(full, slowdown), marker))) break;
      served = slowdown;
    }
    stage.note(`The clients' pauses are multiplied by ${served} to suit the remaining CPU.`);
    return slowed(full, served);
  };

const shortage = <S extends DrillContext>(platform: CpuShortage<S>, kills: 0 | 1): Fault<S> =>
  inSteps(async (stage, steps) => {
    const { stack, signal, minutes = DEFAULT_MINUTES } = stage;
    const epoch = await epochOf(stage);
    const before = await platform.starts(stage);
    const victim = kills === 1 ? await primaryOf(stack, signal) : undefined;
    async function checkStable(expectedFailovers: number, killed?: string): Promise<void> {
      const failovers = (await epochOf(stage)) - epoch;
      const after = await platform.starts(stage);
      const restarted = [...before.keys()].filter(
        (name) => name !== killed && after.get(name) !== before.get(name),
      );
      const seen = `New epochs: ${failovers}. Other restarts: ${restarted.join(', ') || 'none'}.`;
      if (failovers !== expectedFailovers || restarted.length > 0)
        throw new Error(`The shortage of CPU caused a failover or a restart. ${seen}`);
      steps.saw(seen);
    }
    {
      await using _throttled = await platform.throttle(stage);
      steps.did('Two thirds of the CPU were taken away.');
      if (victim !== undefined) {
        await steps.lasted((minutes * 60_000) / 3);
        // The kill would hide an earlier failover, or a restart of the primary.
        await checkStable(0);
        steps.did(`${victim} received SIGKILL.`);
        await platform.kill(stage, victim);
        steps.saw(await primaryMovedFrom(stage, victim, 1000));
      }
      await steps.lasted(minutes * 60_000);
    }
    steps.did('The CPU was given back.');
    await checkStable(kills, victim);
  });

/**
 * Returns a platform's CPU shortage drills. The shortage must cause no failed request, failover or
 * restart.
 */
export const cpuShortageDrills = <S extends DrillContext>(
  platform: CpuShortage<S>,
): readonly DrillSpec<S>[] =>
  [
    {
      name: 'cpu-shortage',
      says: 'two thirds of the CPU are taken away for ten minutes; no failover or restart is allowed',
      fault: shortage(platform, 0),
    },
    {
      name: 'cpu-shortage-kill',
      says: 'like cpu-shortage, with one kill -9 of the primary',
      fault: shortage(platform, 1),
    },
  ].map((one) => ({
    ...one,
    onlyByName: true,
    fitLoad: servableLoad(platform),
    bounds: { healMs: 120_000 },
  }));
