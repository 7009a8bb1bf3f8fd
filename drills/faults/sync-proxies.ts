import { syncProxyName } from '../../platform/local/stack/layout.ts';
import type { Fault, Stage } from '../scenario.ts';
import { valueOn } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { epochOf } from './failovers.ts';
import { kill, suspend } from './processes.ts';
import { inSteps } from './steps.ts';
import { allNamed, replicaNames, restarted, type Victim } from './victims.ts';

export const proxiesOf = (stage: Stage, members: readonly string[]): Promise<readonly Victim[]> =>
  allNamed(stage, members.map(syncProxyName));

/** The operator sets `sync_relay_log = 0` only on a replica that connects through its proxy. */
const IS_PROXIED = `(SELECT @@global.sync_relay_log = 0 AND SERVICE_STATE = 'ON'
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = '')`;

/** Waits until the replicas replicate through their sync proxies. */
export function untilProxied({ stack, signal }: Stage, names: readonly string[]): Promise<string> {
  const who = names.join(' and ');
  const what = `Replication through the sync proxies of ${who}`;
  return untilEffect(what, { signal, everyMs: 200 }, async () => {
    const values = await Promise.all(names.map((name) => valueOn(stack, name, IS_PROXIED)));
    return values.every((value) => value === '1') && `${who} replicate through their sync proxies.`;
  });
}

/** The sync proxy of one replica fails, and after the recovery, those of both replicas at once. */
export const syncProxiesFail = (how: 'killed' | 'frozen'): Fault =>
  inSteps(async (stage, steps) => {
    const names = await replicaNames(stage);
    const epoch = await epochOf(stage);
    await untilProxied(stage, names);
    for (const members of [names.slice(0, 1), names]) {
      const victims = await proxiesOf(stage, members);
      using freezes = new DisposableStack();
      for (const victim of victims) {
        if (how === 'killed') {
          kill(victim, steps);
        } else {
          steps.did(`${victim.name} was frozen.`);
          freezes.use(suspend(victim));
        }
      }
      for (const victim of victims) steps.saw(await restarted(stage, victim));
      steps.saw(await untilProxied(stage, names));
    }
    if ((await epochOf(stage)) !== epoch)
      throw new Error('Unnecessary failover: a member was promoted although only proxies failed.');
  });
