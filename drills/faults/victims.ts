import { setTimeout as sleep } from 'node:timers/promises';
import { identify, type Identity } from '../../common/system/processes.ts';
import type { Stage } from '../scenario.ts';
import { primaryMovedFrom, primaryOf } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';

/** The target process of a fault. It is the leader of its process group. */
export interface Victim extends Identity {
  readonly name: string;
}

export type Choose = (stage: Stage) => Promise<Victim>;

/** Selects the running process with the given name. */
export const named =
  (name: string): Choose =>
  async ({ stack }) => {
    const identity = identify((await stack.process(name))?.pid ?? 0);
    if (identity === undefined) {
      throw new Error(`${name} is not running. The stack must be healthy before a fault.`);
    }
    return { ...identity, name };
  };

export const allNamed = (stage: Stage, names: readonly string[]): Promise<readonly Victim[]> =>
  Promise.all(names.map((name) => named(name)(stage)));

export const primary: Choose = async (stage) =>
  await named(await primaryOf(stage.stack, stage.signal))(stage);

export async function replicaNames({
  stack,
  signal,
}: Pick<Stage, 'stack' | 'signal'>): Promise<readonly string[]> {
  const name = await primaryOf(stack, signal);
  return stack.memberNames.filter((one) => one !== name);
}

/** The first replica. */
export const replica: Choose = async (stage) =>
  await named((await replicaNames(stage))[0] ?? '')(stage);

export const redisMaster: Choose = async (stage) =>
  await named((await mastersOf(stage))[0] ?? 'redis')(stage);

/**
 * Returns the Redis servers that report the master role. After a failover, that can briefly include
 * the old master.
 */
async function mastersOf({ stack }: Stage): Promise<readonly string[]> {
  const { processes } = await stack.status();
  return processes
    .filter(({ kind, role }) => kind === 'redis' && role === 'master')
    .map(({ name }) => name);
}

/** Waits for an expected effect of a fault. @returns a sentence that describes the effect */
export type ExpectedEffect = (stage: Stage, victim: Victim) => Promise<string>;

/** Waits until the supervisor has restarted the process. */
export const restarted: ExpectedEffect = async ({ stack, signal }, { name, pid, born }) =>
  await untilEffect(`The restart of ${name}`, { signal }, async () => {
    const found = await stack.process(name);
    const now = found?.state === 'running' ? identify(found.pid) : undefined;
    const isNew = now !== undefined && (now.pid !== pid || now.born !== born);
    return isNew ? `${name} was restarted with pid ${now.pid}.` : null;
  });

export const primaryMoved: ExpectedEffect = (stage, { name }) => primaryMovedFrom(stage, name);

/**
 * How long to wait before checking that the primary is unchanged. An unwanted failover would have
 * begun by then.
 */
const STAYS_MS = 8000;

export const primaryStayed: ExpectedEffect = async ({ stack, signal }, { name }) => {
  await sleep(STAYS_MS, undefined, { signal });
  const now = (await stack.operator())?.primary ?? name;
  if (now !== name)
    throw new Error(`Unnecessary failover: ${now} was promoted although ${name} was healthy.`);
  return `${name} is still the primary.`;
};

export const redisMasterMoved: ExpectedEffect = (stage, { name }) =>
  untilEffect(`A Redis failover from ${name}`, stage, async () => {
    const other = (await mastersOf(stage)).find((one) => one !== name);
    return other === undefined ? null : `${other} is the Redis master.`;
  });
