import { DATABASE, TABLES } from '../../../../common/names.ts';
import { signalProcess } from '../../../../common/processes.ts';
import { stopApplying } from '../../faults/failovers.ts';
import { buildBacklog } from '../../faults/lag.ts';
import { cutOff } from '../../faults/links.ts';
import { freeze, kill } from '../../faults/processes.ts';
import { inSteps } from '../../faults/steps.ts';
import { named, primary, replica, restarted, type Choose } from '../../faults/victims.ts';
import type { Fault } from '../../scenario.ts';
import { SCENARIOS } from '../../scenarios.ts';
import { withSql } from '../../stack/table.ts';

/** Waits until the expected alerts have fired. @returns that, as a sentence */
type Fired = () => Promise<string>;

/** A fault, and the alerts that it must cause. Any other alert is a false alarm. */
export interface Cause {
  readonly name: string;
  readonly fires: readonly string[];
  /** Alerts that are true too, if the fault lasts long enough or ends in a certain order. */
  readonly mayFire?: readonly string[];
  /** The stack heals most faults too quickly for an alert, so they are held until it fires. */
  readonly fault: (fired: Fired) => Fault;
}

/** The fault of a drill, as it is. */
export function faultOf(drill: string): Fault {
  const found = SCENARIOS.find(({ name }) => name === drill);
  if (found === undefined) throw new Error(`There is no drill ${drill}.`);
  return found.fault;
}

/** Kills processes, and freezes the supervisor so that it does not restart them. */
const keptDown =
  (...choices: readonly Choose[]) =>
  (fired: Fired): Fault =>
    inSteps(async (stage, steps) => {
      const victims = await Promise.all(choices.map((choose) => choose(stage)));
      const { pid: supervisor } = await stage.stack.status();
      signalProcess(supervisor, 'SIGSTOP');
      try {
        for (const victim of victims) kill(victim, steps);
        steps.saw(await fired());
        steps.did('The supervisor was resumed (SIGCONT).');
      } finally {
        signalProcess(supervisor, 'SIGCONT');
      }
      for (const victim of victims) steps.saw(await restarted(stage, victim));
    });

const tableLocked = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    await withSql(stage.stack, (await primary(stage)).name, async (sql) => {
      steps.did('A session locked the table on the primary.');
      await sql.query(`LOCK TABLES ${DATABASE}.${TABLES.property} READ`);
      steps.saw(await fired());
    });
  });

const applierBlocked = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    using _lock = await stopApplying(stage, [(await replica(stage)).name], steps);
    steps.saw(await fired());
  });

const receiverStopped = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    const [source, victim] = [await primary(stage), await replica(stage)];
    const backlog = { replica: victim.name, source: source.name, forMs: 3000 };
    await using _paused = await buildBacklog(stage, backlog, steps);
    steps.saw(await fired());
  });

export const CAUSES: readonly Cause[] = [
  { name: 'mysql-primary-switchover', fires: [], fault: () => faultOf('mysql-primary-switchover') },
  {
    name: 'mysql-primary-kill',
    fires: ['HoldfastFailover'],
    // At 30 times the speed, a restart of mysqld counts as minutes.
    mayFire: ['HoldfastMemberDown'],
    fault: () => faultOf('mysql-primary-kill'),
  },
  {
    name: 'a replica is frozen',
    fires: ['HoldfastMemberDown'],
    fault: (fired) => freeze(replica, { meanwhile: [fired] }),
  },
  {
    name: "a lock blocks a replica's applier",
    fires: ['HoldfastReplicationLag'],
    fault: applierBlocked,
  },
  {
    name: "a replica's receiver is stopped while the operator is paused",
    fires: ['HoldfastReplicationStopped', 'HoldfastOperatorPaused'],
    mayFire: ['HoldfastReplicationLag'],
    fault: receiverStopped,
  },
  { name: 'a lock blocks writes', fires: ['HoldfastWritesUnavailable'], fault: tableLocked },
  {
    name: 'the primary and a replica stay down',
    fires: [
      'HoldfastWritesUnavailable',
      'HoldfastAdministratorNeeded',
      'HoldfastOperatorInactive',
      'HoldfastMemberDown',
      'HoldfastApiErrors',
    ],
    // The backup process may have streamed from one of the two.
    mayFire: ['HoldfastFailover', 'HoldfastBackupFailing'],
    fault: keptDown(primary, replica),
  },
  {
    name: 'the operator stays down',
    fires: ['HoldfastOperatorInactive', 'HoldfastInstanceDown'],
    fault: keptDown(named('operator')),
  },
  {
    name: 'both gateways stay down',
    fires: ['HoldfastEndpointDown', 'HoldfastInstanceDown'],
    fault: keptDown(named('gateway-0'), named('gateway-1')),
  },
  {
    name: 'an API process is cut off from Redis',
    fires: ['HoldfastCacheUnavailable'],
    fault: (fired) => cutOff({ from: 'web-0', to: ['redis', 'sentinel'], forMs: 0 }, [fired]),
  },
];
