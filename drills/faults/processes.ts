import {
  groupMembers,
  isAlive,
  signalGroup,
  stateOf,
  signalProcess,
} from '../../common/system/processes.ts';
import { clientPortsOf } from '../../platform/local/links/connections.ts';
import type { Fault, Stage } from '../scenario.ts';
import { untilEffect } from '../stack/under-test.ts';
import { inSteps, type Steps } from './steps.ts';
import {
  allNamed,
  primary,
  primaryMoved,
  restarted,
  type Choose,
  type ExpectedEffect,
  type Victim,
} from './victims.ts';

const titleOf = ({ name, pid }: Victim): string => `${name} (pid ${pid})`;

/** Sends SIGKILL to a process and everything that it has started. */
export function kill(victim: Victim, steps: Steps): void {
  steps.did(`${titleOf(victim)} received SIGKILL.`);
  signalGroup(victim.pid, 'SIGKILL');
}

/** Kills the primary, and waits for the failover and the restart. */
export async function killPrimary(stage: Stage, victim: Victim, steps: Steps): Promise<void> {
  kill(victim, steps);
  steps.saw(await primaryMoved(stage, victim));
  steps.saw(await restarted(stage, victim));
}

/** Stops a process group with SIGSTOP until the result is disposed. */
export function suspend({ pid }: Victim): Disposable {
  signalGroup(pid, 'SIGSTOP');
  return { [Symbol.dispose]: () => signalGroup(pid, 'SIGCONT') };
}

/** Keeps the supervisor from restarting processes until the result is disposed. */
export function suspendSupervisor(pid: number): Disposable {
  signalProcess(pid, 'SIGSTOP');
  return { [Symbol.dispose]: () => signalProcess(pid, 'SIGCONT') };
}

export async function untilExited(victim: Victim, signal: AbortSignal): Promise<void> {
  await untilEffect(
    `The exit of ${titleOf(victim)}`,
    { signal, everyMs: 5 },
    () => !isAlive(victim),
  );
}

/**
 * Terminates a process with a signal, bypassing its supervisor.
 * @param effects checks that must pass after the process has exited
 */
export const endProcess = (
  choose: Choose,
  signal: 'SIGKILL' | 'SIGTERM',
  effects: readonly ExpectedEffect[],
): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await choose(stage);
    const ports = clientPortsOf(victim.pid);
    const fromMs = stage.now();
    steps.did(`${titleOf(victim)} received ${signal}.`);
    signalGroup(victim.pid, signal);
    await untilExited(victim, stage.signal);
    steps.saw('The process exited.');
    const broken = { fromMs, untilMs: stage.now(), ports };
    for (const effect of effects) steps.saw(await effect(stage, victim));
    return broken;
  });

/** Kills several processes at once, and waits for their restarts. */
export const killAll = (...names: readonly string[]): Fault =>
  inSteps(async (stage, steps) => {
    const victims = await allNamed(stage, names);
    for (const victim of victims) kill(victim, steps);
    for (const victim of victims) steps.saw(await restarted(stage, victim));
  });

interface Freeze {
  /** The minimum duration of the freeze, in milliseconds. */
  readonly forMs?: number;
  /** Checks that must pass before the process is resumed. */
  readonly meanwhile?: readonly ExpectedEffect[];
}

/** Stops a process with SIGSTOP, and later resumes it if it still exists. */
export const freeze = (choose: Choose, { forMs = 0, meanwhile = [] }: Freeze): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await choose(stage);
    const ports = clientPortsOf(victim.pid);
    const fromMs = stage.now();
    let goneMs: number | undefined;
    using _watching = setInterval(() => {
      if (!isAlive(victim)) goneMs ??= stage.now();
    }, 20);
    steps.did(`${titleOf(victim)} was frozen.`);
    using _frozen = suspend(victim);
    await untilFrozen(victim, stage.signal);
    for (const effect of meanwhile) steps.saw(await effect(stage, victim));
    await steps.lasted(forMs);
    if (isAlive(victim)) steps.did('The process was resumed (SIGCONT).');
    else steps.saw('The supervisor terminated the frozen process.');
    return { fromMs, untilMs: goneMs ?? stage.now(), ports };
  });

/** Waits until SIGSTOP has stopped the whole process group, which takes time on a busy machine. */
export async function untilFrozen(victim: Victim, signal: AbortSignal): Promise<void> {
  await untilEffect(`The freeze of ${titleOf(victim)}`, { signal, everyMs: 5 }, () =>
    groupMembers(victim.pid).every(({ pid }) => stateOf(pid) !== 'runs'),
  );
}

/** Runs `holdfast switchover`, as an administrator would. */
export const switchoverWith = (...flags: readonly string[]): Fault =>
  inSteps(async (stage, steps) => {
    const old = await primary(stage);
    const args = ['switchover', ...flags];
    steps.did(`Running npx holdfast ${args.join(' ')}; the current primary is ${old.name}.`);
    const [moved, stdout] = await Promise.all([
      primaryMoved(stage, old),
      stage.stack.holdfast(args, stage.signal),
    ]);
    steps.saw(moved);
    steps.saw(`Command output: ${stdout}`);
  });

export const switchover: Fault = switchoverWith();
