import { setTimeout as sleep } from 'node:timers/promises';
import { numbered } from '../../platform/local/stack/layout.ts';
import { replicaDiverged, replicaWiped } from '../faults/damaged-data.ts';
import { cutOff, redisSplit } from '../faults/links.ts';
import { endProcess, freeze, switchover } from '../faults/processes.ts';
import { named, restarted } from '../faults/victims.ts';
import { Random } from '../random.ts';
import type { AllowedFailures, FaultRecord, Fault, DrillContext, Stage } from '../scenario.ts';

/** A fault that was chosen at random. */
export interface ChosenFault<S extends DrillContext = Stage> {
  readonly name: string;
  readonly fault: Fault<S>;
  readonly failures: AllowedFailures;
  /** The kinds under which the summary counts it. Default: its name. */
  readonly countsAs?: readonly string[];
  /** The gateways through which writes must resume during the fault. Default: all. */
  readonly working?: readonly string[];
  /** Whether the SQL writers queue behind a periodic `TRUNCATE`. */
  readonly isTruncating?: boolean;
}

/** Generates a fault of one kind, with a random victim and random timing. */
export type FaultGenerator<S extends DrillContext = Stage> = (random: Random) => ChosenFault<S>;

/** Returns a random duration in whole milliseconds, uniform on a logarithmic scale. */
export const randomDuration = (random: Random, fromMs: number, toMs: number): number =>
  Math.round(random.spread(fromMs, toMs));

const KINDS = ['mysql', 'mysql', 'redis', 'sentinel', 'web', 'nginx', 'operator'] as const;

function anyProcess(random: Random): string {
  const kind = random.pick(KINDS);
  return kind === 'operator' ? kind : random.pick(numbered(kind)).name;
}

const anyMember = (random: Random): string => random.pick(numbered('mysql')).name;

const failuresOf = (name: string): AllowedFailures =>
  name.startsWith('nginx') ? 'on the broken nginx' : 'none';

const ended =
  (verb: string, signal: 'SIGKILL' | 'SIGTERM', pick: (random: Random) => string): FaultGenerator =>
  (random) => {
    const name = pick(random);
    const fault = endProcess(named(name), signal, [restarted]);
    return { name: `${verb} ${name}`, countsAs: [verb], failures: failuresOf(name), fault };
  };

const kill = ended('kill', 'SIGKILL', anyProcess);
const terminate = ended('terminate', 'SIGTERM', anyMember);

const pause: FaultGenerator = (random) => {
  const name = anyProcess(random);
  const forMs = randomDuration(random, 200, 15_000);
  return {
    name: `freeze ${name} for ${forMs} ms`,
    countsAs: ['pause'],
    failures: failuresOf(name),
    fault: freeze(named(name), { forMs }),
  };
};

const cut: FaultGenerator = (random) => {
  const name = anyMember(random);
  const forMs = randomDuration(random, 500, 15_000);
  const way = random.pick(['both', 'from', 'to'] as const);
  const fault = cutOff({ from: 'replicas', to: name, way, forMs });
  return {
    name: `partition ${name} (direction: ${way}) for ${forMs} ms`,
    countsAs: ['cut'],
    failures: 'none',
    fault,
  };
};

const split: FaultGenerator = (random) => {
  const forMs = randomDuration(random, 500, 10_000);
  return {
    name: `partition web-0 from Redis for ${forMs} ms`,
    countsAs: ['cut'],
    failures: 'none',
    fault: redisSplit(forMs),
  };
};

const always =
  (name: string, fault: Fault): FaultGenerator =>
  () => ({ name, fault, failures: 'none' });

/**
 * The faults for a local stack. `kill` and `pause` are listed twice to double their probability.
 */
export const LOCAL_KINDS: readonly FaultGenerator[] = [
  kill,
  kill,
  pause,
  pause,
  terminate,
  cut,
  split,
  always('switchover', switchover),
  always('wipe a replica', replicaWiped),
  always('write directly to a replica', replicaDiverged),
];

/** One round of the schedule: a pause without faults, followed by a fault. */
export interface ScheduledFault<S extends DrillContext> extends ChosenFault<S> {
  /** The round number, starting at 1. */
  readonly number: number;
  readonly pauseMs: number;
}

/** Generates an endless sequence of faults, which is reproducible from `seed` and `kinds`. */
export function* schedule<S extends DrillContext>(
  seed: number,
  kinds: readonly FaultGenerator<S>[],
): Generator<ScheduledFault<S>, never> {
  const random = new Random(seed);
  for (let number = 1; ; number += 1) {
    yield { number, pauseMs: randomDuration(random, 100, 3000), ...random.pick(kinds)(random) };
  }
}

/** Two random faults, the second up to six seconds after the first. */
export const twoAtRandom =
  <S extends DrillContext>(kinds: readonly FaultGenerator<S>[]): Fault<S> =>
  async (stage) => {
    const seed = Math.floor(Math.random() * 1_000_000);
    const random = new Random(seed);
    const first = random.pick(kinds)(random);
    const second = random.pick(kinds)(random);
    const laterMs = randomDuration(random, 50, 6000);
    stage.note(`Seed ${seed}: ${first.name}, and ${laterMs} ms later ${second.name}.`);
    // Always wait for both faults, because each one must undo its own damage.
    const damages = await Promise.all([attempt(stage, first, 0), attempt(stage, second, laterMs)]);
    stage.signal.throwIfAborted();
    return {
      evidence: [`Seed ${seed}.`, ...damages.flatMap(({ evidence }) => evidence)],
      firstMs: Math.min(...damages.map(({ firstMs }) => firstMs)),
      lastMs: Math.max(...damages.map(({ lastMs }) => lastMs)),
    };
  };

/**
 * Injects one of two concurrent faults. An error is added to the drill's report instead of being
 * thrown, because the other fault may already have removed this fault's victim.
 */
async function attempt<S extends DrillContext>(
  stage: S,
  { name, fault }: ChosenFault<S>,
  afterMs: number,
): Promise<FaultRecord> {
  try {
    await sleep(afterMs, undefined, { signal: stage.signal });
    return await fault(stage);
  } catch (error) {
    const nowMs = stage.now();
    const text = `${name}: ${(error as Error).message}`;
    return { evidence: [text], firstMs: nowMs, lastMs: nowMs };
  }
}
