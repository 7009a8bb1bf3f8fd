import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { signalGroup } from '../../common/system/processes.ts';
import type { Side } from '../../platform/local/links/link.ts';
import type { Traveller } from '../../platform/local/links/links.ts';
import { commitsBlocked } from '../faults/errant.ts';
import { primaryFault, signalPrimary } from '../faults/failovers.ts';
import { impair, linksBetween } from '../faults/links.ts';
import {
  freeze,
  untilFrozen,
  untilExited,
  kill,
  suspend,
  suspendSupervisor,
  switchover,
} from '../faults/processes.ts';
import { inSteps } from '../faults/steps.ts';
import { named, primary, primaryMoved, type Victim } from '../faults/victims.ts';
import { onThisMachine } from '../fleet/local.ts';
import { LOST, type FleetPlatform } from '../fleet/scenarios.ts';
import type { Fault, Stage } from '../scenario.ts';
import { withSql } from '../stack/members.ts';

const HEAL_MS = 120_000;
/** The pause between a recovery and the next fault. */
const CALM_MS = 500;
/**
 * How long to keep waiting after the first commit blocks, so that the other clients' commits block
 * too. The wait is short enough that the operator does not suspect a primary failure.
 */
const MORE_COMMITS_MS = 200;
const PARTITION_MS = 10_000;

/**
 * Simulates a network partition between the given processes and a member. The packets are held back
 * until the returned object is disposed.
 */
function cut(stage: Stage, from: readonly Traveller[], { name }: Victim, way: Side): Disposable {
  const links = from.flatMap((one) => linksBetween(stage, one, name));
  if (!links.some(({ connections }) => connections > 0))
    throw new Error(`No link to ${name} has a connection, so a partition would have no effect.`);
  return impair(links, (link) => link.cut(way));
}

async function commitsWaiting(stage: Stage, sql: Connection): Promise<string> {
  return await sleep(MORE_COMMITS_MS, await commitsBlocked(stage, sql), { signal: stage.signal });
}

/**
 * Kills the primary while the replicas have commits that were not acknowledged to any client.
 * Retrying those commits would apply them twice.
 */
const killedDuringCommits: Fault = primaryFault((stage, steps, victim) =>
  withSql(stage.stack, victim.name, async (sql) => {
    using _acknowledgments = cut(stage, ['replicas'], victim, 'to');
    steps.saw(await commitsWaiting(stage, sql));
    kill(victim, steps);
    await untilExited(victim, stage.signal);
  }),
);

/**
 * Sends SIGTERM to the primary while commits wait for a replica. During shutdown, MySQL reports
 * such commits as successful although no replica has received them.
 */
const terminatedDuringCommits: Fault = primaryFault((stage, steps, victim, promoted) =>
  withSql(stage.stack, victim.name, async (sql) => {
    using _replication = cut(stage, ['replicas'], victim, 'both');
    steps.saw(await commitsWaiting(stage, sql));
    steps.did(`${victim.name} received SIGTERM.`);
    signalGroup(victim.pid, 'SIGTERM');
    await promoted();
    await untilExited(victim, stage.signal);
  }),
);

/** Partitions the primary so that the gateways can reach it but the operator cannot demote it. */
const partitioned: Fault = inSteps(async (stage, steps) => {
  const victim = await primary(stage);
  using _partition = cut(stage, ['replicas', 'operator'], victim, 'both');
  steps.did(`${victim.name} was partitioned from its replicas and the operator.`);
  steps.saw(await primaryMoved(stage, victim));
  await steps.lasted(PARTITION_MS);
  steps.did('The network partition was removed.');
});

export type NamedFault = readonly [name: string, fault: Fault];

const KILL: NamedFault = ['kill -9 of the primary', signalPrimary('SIGKILL')];
const KILL_DURING_COMMITS: NamedFault = [
  'kill -9 of the primary during commits',
  killedDuringCommits,
];

/**
 * Combines faults into one that injects them in sequence.
 * @param hasFailed whether the drill has failed, in which case the remaining faults are skipped
 */
export const inSequence = (faults: readonly NamedFault[], hasFailed: () => boolean): Fault =>
  inSteps(async (stage, steps) => {
    const { stack, signal, note } = stage;
    for (const [index, [name, fault]] of faults.entries()) {
      await stack.waitForHealth(HEAL_MS, signal);
      await sleep(CALM_MS, undefined, { signal });
      if (hasFailed()) {
        steps.saw('The other faults were skipped, because a client has failed.');
        break;
      }
      const title = `Fault ${index + 1} of ${faults.length}: ${name}.`;
      note(title);
      steps.did(title);
      steps.saw(`(${(await fault(stage)).evidence.join(' ')})`);
    }
    steps.did('The last fault has ended.');
  });

/** Ten kills, five switchovers, a freeze, a partition and a SIGTERM. */
export const EVERY_FAULT: readonly NamedFault[] = [
  ...Array.from({ length: 5 }, (): readonly NamedFault[] => [
    KILL,
    KILL_DURING_COMMITS,
    ['a switchover', switchover],
  ]).flat(),
  ['a frozen primary', freeze(primary, { meanwhile: [primaryMoved] })],
  ['a network partition', partitioned],
  ['SIGTERM to the primary during commits', terminatedDuringCommits],
];

export const FIVE_KILLS: readonly NamedFault[] = [
  KILL,
  KILL_DURING_COMMITS,
  KILL,
  KILL_DURING_COMMITS,
  KILL,
];

export const LOCAL_FLEET: FleetPlatform<Stage> = {
  host: ({ stack }) => onThisMachine(stack),
  killPrimary: signalPrimary('SIGKILL'),
  silence: async (stage, steps, meanwhile) => {
    const victim = await named(`gateway-${LOST}`)(stage);
    // Freeze the supervisor too. Otherwise, it would kill the frozen gateway, and so close the
    // gateway's sockets.
    using _supervisor = suspendSupervisor((await stage.stack.status()).pid);
    steps.did(`${victim.name} and its supervisor were frozen.`);
    using _gateway = suspend(victim);
    await untilFrozen(victim, stage.signal);
    await meanwhile();
    steps.did('Both were resumed (SIGCONT).');
  },
};
