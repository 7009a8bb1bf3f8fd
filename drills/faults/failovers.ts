import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { count, parseGtidSet, subtract, type GtidSet } from '../../common/gtid/set.ts';
import { endpointsText, membersText } from '../../common/mysql/members.ts';
import { DATABASE, FENCED_HOST, TABLES, USERS } from '../../common/names.ts';
import { programPath } from '../../common/paths.ts';
import { isAlive } from '../../common/system/processes.ts';
import { membersFrom, pathsIn, syncProxiesFrom } from '../../platform/local/stack/layout.ts';
import { freePorts } from '../harness/ports.ts';
import type { Fault, DrillContext, Stage } from '../scenario.ts';
import { valueOn } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { kill, killPrimary, suspend, endProcess } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { named, primary, primaryMoved, replicaNames, restarted, type Victim } from './victims.ts';

/* Failovers that are complicated by a second fault. */

const SECOND_KILL_MS = 2000;

/** The new primary is killed two seconds after the old one. */
export const killedTwice: Fault = inSteps(async (stage, steps) => {
  const first = await primary(stage);
  kill(first, steps);
  steps.saw(await primaryMoved(stage, first));
  await steps.lasted(SECOND_KILL_MS);
  const second = await primary(stage);
  if (second.name === first.name) {
    throw new Error(`${first.name} was the primary again before the second kill.`);
  }
  kill(second, steps);
  steps.saw(await primaryMoved(stage, second));
  for (const victim of [first, second]) steps.saw(await restarted(stage, victim));
});

/** Kills the primary, then calls `hit` on the operator as soon as the first member is fenced. */
const operatorHit = (hit: (stage: Stage, operator: Victim, steps: Steps) => Promise<void>): Fault =>
  inSteps(async (stage, steps) => {
    const { stack, signal } = stage;
    const victim = await primary(stage);
    const operator = await named('operator')(stage);
    const sessions = await Promise.all((await replicaNames(stage)).map((name) => stack.sql(name)));
    try {
      kill(victim, steps);
      await untilEffect('Fencing of the first member', { signal, everyMs: 1 }, () =>
        anyFenced(sessions),
      );
      steps.saw('The operator fenced the first member.');
      await hit(stage, operator, steps);
    } finally {
      for (const sql of sessions) sql.destroy();
    }
    steps.saw(await primaryMoved(stage, victim));
    steps.saw(await restarted(stage, victim));
  });

async function anyFenced(sessions: readonly Connection[]): Promise<boolean> {
  const statement =
    'SELECT host FROM performance_schema.replication_connection_configuration ' +
    "WHERE channel_name = ''";
  const hosts = await Promise.all(
    sessions.map(async (sql) => {
      const [[row]] = await sql.query<RowDataPacket[]>(statement);
      return row?.['host'] as unknown;
    }),
  );
  return hosts.includes(FENCED_HOST);
}

export const operatorFrozen = (forMs: number): Fault =>
  operatorHit(async ({ signal }, operator, steps) => {
    steps.did('The operator was frozen.');
    using _frozen = suspend(operator);
    await sleep(forMs, undefined, { signal });
    steps.did(`The frozen operator was ${isAlive(operator) ? 'resumed (SIGCONT)' : 'terminated'}.`);
  });

export const operatorKilled: Fault = operatorHit(async (stage, operator, steps) => {
  kill(operator, steps);
  steps.saw(await restarted(stage, operator));
});

/** The primary is killed while a second operator runs. There must be one promotion, not two. */
export const twoOperators: Fault = inSteps(async (stage, steps) => {
  const second = await startOperator(stage);
  try {
    steps.did('A second operator was started.');
    const victim = await primary(stage);
    const before = await epochOf(stage);
    await killPrimary(stage, victim, steps);
    if (second.exitCode !== null || second.signalCode !== null) {
      throw new Error('The second operator exited unexpectedly.');
    }
    const after = await epochOf(stage);
    if (after !== before + 1) {
      throw new Error(
        `The epoch went from ${before} to ${after}: both operators promoted a member.`,
      );
    }
    steps.saw(`The epoch went from ${before} to ${after}.`);
  } finally {
    second.kill('SIGTERM');
    if (second.exitCode === null && second.signalCode === null) await once(second, 'exit');
  }
});

export const epochOf = (stage: DrillContext): Promise<number> =>
  untilEffect(
    'Reading the epoch',
    stage,
    async () => (await stage.stack.operator(stage.signal))?.epoch ?? null,
  );

/**
 * Sends the signal to the primary's mysqld, and waits until any member is promoted. That member can
 * be the old primary, if it restarts before a replica has caught up.
 */
export const signalPrimary =
  (signal: 'SIGKILL' | 'SIGTERM'): Fault =>
  async (stage) => {
    const epoch = await epochOf(stage);
    return await endProcess(primary, signal, [() => promotedAfter(stage, epoch), restarted])(stage);
  };

/** Starts a second operator process on a free port. */
async function startOperator({ stack, signal }: Stage): Promise<ChildProcess> {
  const [port = 0] = await freePorts(1);
  const paths = pathsIn(stack.dataDir);
  const log = openSync(paths.log('operator-second'), 'a');
  const child = spawn(process.execPath, [programPath('operator/main.ts')], {
    stdio: ['ignore', log, log],
    env: {
      ...process.env,
      NAME: 'operator-second',
      HOST: '127.0.0.1',
      OPERATOR_PORT: String(port),
      MYSQL_MEMBERS: membersText(membersFrom(stack.basePort)),
      SYNC_PROXIES: endpointsText(syncProxiesFrom(stack.basePort)),
      INITIALISED_MARK: paths.initializedMark,
      MYSQL_OPERATOR_PASSWORD: stack.password(USERS.operator),
      MYSQL_REPLICATION_PASSWORD: stack.password(USERS.replication),
    },
  });
  closeSync(log);
  try {
    await untilEffect(
      'A response from the second operator',
      { signal },
      async () => (await fetch(`http://127.0.0.1:${port}/status`, { signal })).ok,
    );
    return child;
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  }
}

/** Blocks the members' appliers with a table lock until the result is disposed. */
export async function stopApplying(
  { stack }: Stage,
  names: readonly string[],
  steps: Steps,
): Promise<Disposable> {
  using locks = new DisposableStack();
  steps.did(
    `${names.join(' and ')} stopped applying transactions because the drill locked their table.`,
  );
  for (const name of names)
    await locks.use(await stack.sql(name)).query(`LOCK TABLES ${DATABASE}.${TABLES.property} READ`);
  return locks.move();
}

/**
 * Lets both replicas receive transactions for `forMs` without applying them. Their appliers stay
 * blocked until the result is disposed.
 * @throws Error if a replica has no backlog then
 */
export async function buildRelayBacklogs(
  stage: Stage,
  forMs: number,
  steps: Steps,
): Promise<Disposable> {
  const names = await replicaNames(stage);
  const { name: source } = await primary(stage);
  using locks = new DisposableStack();
  locks.use(await stopApplying(stage, names, steps));
  await sleep(forMs, undefined, { signal: stage.signal });
  const missing = await Promise.all(names.map((name) => backlogOf(stage, name, source)));
  steps.saw(`${names.join(' and ')} have not applied ${missing.join(' and ')} transactions.`);
  return locks.move();
}

/** Kills the primary while both replicas have a large backlog of received, unapplied transactions. */
export const replicasBehind = (forMs: number): Fault =>
  primaryFault(async (stage, steps, victim) => {
    {
      using _locks = await buildRelayBacklogs(stage, forMs, steps);
    }
    kill(victim, steps);
  });

/**
 * Builds a fault that ends the primary's process, and waits for a promotion and for the restart.
 * @param act `promoted` waits for the promotion earlier, while `act` still holds another fault
 */
export const primaryFault = (
  act: (stage: Stage, steps: Steps, victim: Victim, promoted: () => Promise<void>) => Promise<void>,
): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await primary(stage);
    const epoch = await epochOf(stage);
    let promotion: Promise<void> | undefined;
    const promoted = (): Promise<void> =>
      (promotion ??= promotedAfter(stage, epoch).then((text) => steps.saw(text)));
    await act(stage, steps, victim, promoted);
    await promoted();
    steps.saw(await restarted(stage, victim));
  });

/**
 * Waits for a promotion of any member: the old primary may be back before a replica has applied
 * everything.
 */
export function promotedAfter({ stack, signal }: Stage, epoch: number): Promise<string> {
  return untilEffect(`A promotion to an epoch after ${epoch}`, { signal }, async () => {
    const { primary: name = null, epoch: now = null } = (await stack.operator()) ?? {};
    return name === null || (now ?? 0) <= epoch ? null : `${name} is the primary, epoch ${now}.`;
  });
}

/**
 * Counts the transactions of `source` that a member has not applied.
 * @throws Error if there are none
 */
export async function backlogOf({ stack }: Stage, name: string, source: string): Promise<number> {
  const executed = async (member: string): Promise<GtidSet> =>
    parseGtidSet(await valueOn(stack, member, '@@global.gtid_executed'));
  const missing = count(subtract(...(await Promise.all([executed(source), executed(name)]))));
  if (missing === 0)
    throw new Error(`The fault had no effect: ${name} has no replication lag behind ${source}.`);
  return missing;
}
