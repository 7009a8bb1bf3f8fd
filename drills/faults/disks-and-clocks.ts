import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive } from '../../common/system/processes.ts';
import type { Disks } from '../harness/disks.ts';
import type { Fault, Stage } from '../scenario.ts';
import { valueOn } from '../stack/members.ts';
import { killPrimary } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { primary, primaryMoved, primaryStayed, replica } from './victims.ts';

/* Disk and clock faults. In these drills, each member has its own disk or clock. */

export function disksOf({ own }: Stage): Disks {
  if (own === null || own.disks === null)
    throw new Error('This drill requires a separate disk for each member. Omit --here.');
  return own.disks;
}

/**
 * Writes to the primary's disk hang. The primary still responds to queries and sends heartbeats.
 */
export const diskHung = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const disks = disksOf(stage);
    const victim = await primary(stage);
    try {
      steps.did(`Writes to the disk of ${victim.name} are blocked.`);
      await disks.freeze(victim.name);
      steps.saw(await primaryMoved(stage, victim));
      if (!isAlive(victim))
        throw new Error(
          `${victim.name} exited while its disk was blocked, so this run is invalid.`,
        );
      await sleep(forMs, undefined, { signal: stage.signal });
      steps.did('Writes to the disk were unblocked.');
    } finally {
      disks.thaw(victim.name);
    }
  });

export const diskFull = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const disks = disksOf(stage);
    const victim = await primary(stage);
    try {
      steps.did(`The disk of ${victim.name} is filled.`);
      steps.saw(`${Math.round((await disks.fill(victim.name)) / 1024 / 1024)} MiB were free.`);
      // Run a statement with a very long text. Queries of INFORMATION_SCHEMA.PROCESSLIST then need
      // disk space, and so fail on the full disk. The failover must succeed anyway.
      const longStatement = `SLEEP(8) + LENGTH('${'x'.repeat(60_000)}')`;
      void valueOn(stage.stack, victim.name, longStatement).catch(() => undefined);
      steps.saw(await primaryMoved(stage, victim));
      await sleep(forMs, undefined, { signal: stage.signal });
      steps.did('The disk space was freed.');
    } finally {
      disks.empty(victim.name);
    }
  });

const HOUR_S = 3600;
/** Time for heartbeats and operator polls to run with the skewed clock before the kill. */
const BEFORE_KILL_MS = 5000;

/** Sets the primary's clock an hour ahead, and later resets it. */
export const clockAhead = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await primary(stage);
    await withShiftedClock(stage, steps, [victim.name, 'ahead'], async () => {
      steps.saw(await primaryStayed(stage, victim));
      await steps.lasted(forMs);
    });
  });

/** A replica's clock is an hour behind when the primary is killed. */
export const clockBehind: Fault = inSteps(async (stage, steps) => {
  const victim = await primary(stage);
  await withShiftedClock(stage, steps, [(await replica(stage)).name, 'behind'], async () => {
    await sleep(BEFORE_KILL_MS, undefined, { signal: stage.signal });
    await killPrimary(stage, victim, steps);
  });
});

/**
 * Shifts a member's clock by an hour while `meanwhile` runs.
 * @throws Error if the member's actual offset differs by more than ten seconds
 */
async function withShiftedClock(
  { own, stack }: Stage,
  steps: Steps,
  [name, way]: readonly [member: string, way: 'ahead' | 'behind'],
  meanwhile: () => Promise<void>,
): Promise<void> {
  if (own === null || own.clocks === null)
    throw new Error('This drill requires a separate clock for each member. Omit --here.');
  const seconds = way === 'ahead' ? HOUR_S : -HOUR_S;
  try {
    steps.did(`The clock of ${name} is an hour ${way}.`);
    own.clocks.set(name, seconds);
    const ahead = Number(await valueOn(stack, name, 'UNIX_TIMESTAMP()')) - Date.now() / 1000;
    if (Math.abs(ahead - seconds) > 10)
      throw new Error(
        `The clock of ${name} is ${Math.round(ahead)} s ahead instead of ${seconds} s.`,
      );
    await meanwhile();
    steps.did('The clock was reset to the correct time.');
  } finally {
    own.clocks.set(name, 0);
  }
}
