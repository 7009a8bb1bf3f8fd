import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, signalGroup, signalProcess } from '../../common/system/processes.ts';
import type { Fault, Stage } from '../scenario.ts';
import { primaryMovedFrom, primaryOf } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { untilExited, kill } from './processes.ts';
import { inSteps } from './steps.ts';
import { allNamed, type Victim } from './victims.ts';

/** Kills all processes at once, including the supervisor, and then starts the stack again. */
export const killWholeStack: Fault = inSteps(async ({ stack, own, signal }, steps) => {
  if (own === null) throw new Error('This drill kills a whole stack: omit --here.');
  const { pid: supervisor, processes } = await stack.status();
  const pids = processes.flatMap(({ pid }) => pid ?? []);
  const victims = [supervisor, ...pids].flatMap((pid) => identify(pid) ?? []);
  steps.did(`The supervisor and all ${pids.length} processes received SIGKILL.`);
  signalProcess(supervisor, 'SIGKILL');
  for (const pid of pids) signalGroup(pid, 'SIGKILL');
  for (const victim of victims)
    await untilExited({ ...victim, name: 'a process of the stack' }, signal);
  await own.start(signal);
  steps.saw('The stack was restarted.');
});

const BETWEEN_MS = 5000;

/** All members are killed and restart one by one, the old primary last. */
export const restartMembersInTurn: Fault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const last = await primaryOf(stack, signal);
  const names = [...stack.memberNames.filter((name) => name !== last), last];
  const victims = await allNamed(stage, names);
  for (const victim of victims) kill(victim, steps);
  const held: Victim[] = [];
  try {
    for (const victim of victims) held.push(await freezeAtRestart(stage, victim));
    steps.saw(
      'The supervisor restarts the members, and the drill freezes them before they accept connections.',
    );
    for (const { name, pid } of held) {
      await sleep(BETWEEN_MS, undefined, { signal });
      if (name === last) steps.saw(await primaryMovedFrom(stage, last));
      steps.did(`${name} was resumed (SIGCONT).`);
      signalGroup(pid, 'SIGCONT');
    }
  } finally {
    for (const { pid } of held) signalGroup(pid, 'SIGCONT');
  }
});

/**
 * Freezes a restarting member before it accepts connections.
 * @throws Error if the member is already listening
 */
export async function freezeAtRestart({ stack, signal }: Stage, old: Victim): Promise<Victim> {
  const { pid, port } = await untilEffect(
    `The restart of ${old.name}`,
    { signal, everyMs: 5 },
    async () => {
      const found = await stack.process(old.name);
      return found?.pid === old.pid ? null : found;
    },
  );
  signalGroup(pid, 'SIGSTOP');
  const identity = identify(pid);
  if (identity !== undefined && !(await listens(port))) return { ...identity, name: old.name };
  signalGroup(pid, 'SIGCONT');
  throw new Error(`${old.name} accepted a connection before the drill could freeze it.`);
}

function listens(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect(port, '127.0.0.1', () => resolve(true));
  socket.once('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}
