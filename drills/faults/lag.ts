import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import type { Fault, Stage } from '../scenario.ts';
import { withSql } from '../stack/members.ts';
import { backlogOf } from './failovers.ts';
import { suspend } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { primary, primaryMoved, replica } from './victims.ts';

/* Faults in which a replica has not received all of the primary's transactions. */

interface Backlog {
  readonly replica: string;
  readonly source: string;
  readonly forMs: number;
}

/**
 * Stops a replica's receiver, and lets a backlog build up. The operator would restart the receiver,
 * so the operator stays paused until the returned object is disposed.
 */
export async function buildBacklog(
  stage: Stage,
  { replica: name, source, forMs }: Backlog,
  steps: Steps,
): Promise<AsyncDisposable> {
  const { stack, signal } = stage;
  await using paused = new AsyncDisposableStack();
  await stack.order(OPERATOR_API.pause);
  paused.defer(() => stack.order(OPERATOR_API.resume));
  steps.did(`The operator was paused, and ${name} stopped receiving the binary log.`);
  await withSql(stack, name, (sql) => sql.query("STOP REPLICA IO_THREAD FOR CHANNEL ''"));
  await sleep(forMs, undefined, { signal });
  steps.saw(`${name} is missing ${await backlogOf(stage, name, source)} transactions.`);
  return paused.move();
}

/** How long the old primary stays frozen after the promotion, unable to acknowledge commits. */
const STAYS_FROZEN_MS = 5000;

/**
 * Freezes the primary while one replica lags. After the failover, only the lagging replica can
 * acknowledge the new primary's commits.
 */
export const frozenWithBacklog = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await primary(stage);
    const lagging = await replica(stage);
    using frozen = new DisposableStack();
    {
      const backlog = { replica: lagging.name, source: victim.name, forMs };
      await using _paused = await buildBacklog(stage, backlog, steps);
      steps.did(`${victim.name} was frozen, and the operator resumed.`);
      frozen.use(suspend(victim));
    }
    steps.saw(await primaryMoved(stage, victim));
    await sleep(STAYS_FROZEN_MS, undefined, { signal: stage.signal });
    steps.did(`${victim.name} was resumed (SIGCONT).`);
  });
