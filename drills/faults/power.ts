import type { Connection, RowDataPacket } from 'mysql2/promise';
import { count, parseGtidSet, subtract, union, type GtidSet } from '../../common/gtid/set.ts';
import { DATABASE } from '../../common/names.ts';
import type { Fault, Stage } from '../scenario.ts';
import { valueOn, withSql } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { disksOf } from './disks-and-clocks.ts';
import { buildRelayBacklogs, stopApplying } from './failovers.ts';
import { freezeAtRestart } from './full-outage.ts';
import { buildBacklog } from './lag.ts';
import { untilFrozen, untilExited, kill, suspend, suspendSupervisor } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { proxiesOf, untilProxied } from './sync-proxies.ts';
import {
  named,
  primary,
  primaryMoved,
  replicaNames,
  type Choose,
  type ExpectedEffect,
  type Victim,
} from './victims.ts';

/* Simulated power failures, in which a member's disk loses all writes that were not synced. */

/** The stack's processes, looked up in advance so that the power can be cut without delay. */
interface Processes {
  readonly old: Victim;
  readonly replicas: readonly [Victim, Victim];
  readonly proxies: readonly Victim[];
  readonly supervisor: number;
}

async function processesOf(stage: Stage): Promise<Processes> {
  const [first = '', second = ''] = await replicaNames(stage);
  return {
    old: await primary(stage),
    replicas: [await named(first)(stage), await named(second)(stage)],
    proxies: await proxiesOf(stage, stage.stack.memberNames),
    supervisor: (await stage.stack.status()).pid,
  };
}

/** Cuts the power of all members at once, and replaces the primary's disk with an empty one. */
async function cutPower(
  stage: Stage,
  { old, replicas, proxies, supervisor }: Processes,
  steps: Steps,
): Promise<void> {
  const disks = disksOf(stage);
  const victims = [old, ...replicas, ...proxies];
  {
    using _supervisor = suspendSupervisor(supervisor);
    for (const victim of victims) kill(victim, steps);
    for (const victim of victims) await untilExited(victim, stage.signal);
    await disks.powerOff();
    steps.did('The disks lost all writes that had not been synced.');
    for (const { name } of replicas) await disks.powerOn(name);
    await disks.replace(old.name);
    steps.did(`Power was restored. The disk of ${old.name} is empty.`);
  }
  steps.saw(await primaryMoved(stage, old));
}

/**
 * How long the appliers are blocked, so that the replicas hold acknowledged writes only in their
 * relay logs.
 */
const ONLY_RECEIVE_MS = 3000;

async function cutPowerWithBacklogs(stage: Stage, steps: Steps): Promise<void> {
  const processes = await processesOf(stage);
  steps.saw(await untilProxied(stage, await replicaNames(stage)));
  using _locks = await buildRelayBacklogs(stage, ONLY_RECEIVE_MS, steps);
  await cutPower(stage, processes, steps);
}

export const powerCut: Fault = inSteps(cutPowerWithBacklogs);

/** The number of rotations that show that the smaller relay log size is in effect. */
const ROTATIONS = 5;
const RELAY_LOG_NUMBER = `(SELECT SUBSTRING_INDEX(Relay_log_name, '.', -1)
  FROM mysql.slave_relay_log_info WHERE Channel_name = '')`;

/** Like {@link powerCut}, with the smallest relay log size. The restart resets that setting. */
export const powerCutRotating: Fault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  for (const name of await replicaNames(stage)) {
    const logNumber = async (): Promise<number> =>
      Number(await valueOn(stack, name, RELAY_LOG_NUMBER));
    const enough = (await logNumber()) + ROTATIONS;
    steps.did(`${name} rotates its relay log after every 4 KiB.`);
    await withSql(stack, name, (sql) => sql.query('SET GLOBAL max_relay_log_size = 4096'));
    await untilEffect(
      `Relay log rotation on ${name}`,
      { signal },
      async () => (await logNumber()) >= enough,
    );
  }
  await cutPowerWithBacklogs(stage, steps);
});

/** The members and their sync proxies lose power, and keep their disks. */
async function powerCycle(stage: Stage, members: readonly Victim[], steps: Steps): Promise<void> {
  const disks = disksOf(stage);
  const names = members.map(({ name }) => name);
  const victims = [...members, ...(await proxiesOf(stage, names))];
  using _supervisor = suspendSupervisor((await stage.stack.status()).pid);
  for (const victim of victims) kill(victim, steps);
  for (const victim of victims) await untilExited(victim, stage.signal);
  await disks.powerOff(names);
  for (const name of names) await disks.powerOn(name);
  steps.did(`${names.join(' and ')} lost all writes that had not been synced.`);
}

export const powerCutOf = (choose: Choose, effects: readonly ExpectedEffect[]): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await choose(stage);
    await powerCycle(stage, [victim], steps);
    for (const effect of effects) steps.saw(await effect(stage, victim));
  });

/**
 * Cuts the power of all members, and restarts the primary last. With `mysql.durability: received`,
 * only the primary still has the latest writes, so the operator must refuse to fail over.
 */
export const powerCutPrimaryLast: Fault = inSteps(async (stage, steps) => {
  const { old, replicas } = await processesOf(stage);
  const names = replicas.map(({ name }) => name);
  using _locks = await buildRelayBacklogs(stage, ONLY_RECEIVE_MS, steps);
  await powerCycle(stage, [...replicas, old], steps);
  using _held = suspend(await freezeAtRestart(stage, old));
  const refusal = await untilEffect('The refusal of a failover', stage, async () => {
    const { reason = '', remedy = '' } = (await stage.stack.operator())?.decision ?? {};
    return reason.includes(`${names.join(' and ')} restarted`) ? `${reason}. ${remedy}` : null;
  });
  steps.saw(`The status says: ${refusal}`);
  const { members = [] } = (await stage.stack.operator()) ?? {};
  for (const { name, unappliedCount } of members.filter((one) => one.name !== old.name))
    steps.saw(`${name} still has ${unappliedCount} of those transactions in its relay log.`);
  steps.did(`${old.name} was allowed to start.`);
});

const BACKLOG_MS = 10_000;

/** A member's transactions (applied or in its relay log), and the settings of its receiver. */
interface Reception {
  readonly has: GtidSet;
  readonly syncRelayLog: number;
  readonly acknowledges: boolean;
}

async function receptionOf(sql: Connection): Promise<Reception> {
  const [[row]] = await sql.query<RowDataPacket[]>(`SELECT @@global.gtid_executed AS executed,
    @@global.sync_relay_log AS sync, (SELECT RECEIVED_TRANSACTION_SET
      FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = '') AS received`);
  const [[status]] = await sql.query<RowDataPacket[]>(
    "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_replica_status'",
  );
  const gtids = (column: string): GtidSet => parseGtidSet(String(row?.[column] ?? ''));
  return {
    has: union(gtids('executed'), gtids('received')),
    syncRelayLog: Number(row?.['sync']),
    acknowledges: status?.['Value'] === 'ON',
  };
}

/** Adds 300 transactions and 60 MB, so that a catch-up lasts long enough to be interrupted. */
async function addBallast(sql: Connection): Promise<void> {
  const table = `${DATABASE}.drill_ballast`;
  await sql.query(`CREATE TABLE ${table} (id SERIAL, body VARBINARY(1000))`);
  const rows = Array.from({ length: 200 }, () => '(RANDOM_BYTES(1000))').join();
  for (let done = 0; done < 300; done += 1) {
    await sql.query(`INSERT INTO ${table} (body) VALUES ${rows}`);
  }
  await sql.query(`DROP TABLE ${table}`);
}

/**
 * A lagging replica that is fetching the transactions it missed. Its applier thread is blocked
 * until this object is disposed.
 */
interface CatchUp extends Disposable {
  readonly name: string;
  readonly backlog: GtidSet;
}

async function beginCatchUp(
  stage: Stage,
  { old, replicas: [{ name }] }: Processes,
  steps: Steps,
): Promise<CatchUp> {
  const has = async (member: string): Promise<GtidSet> =>
    (await withSql(stage.stack, member, receptionOf)).has;
  await using _paused = await buildBacklog(
    stage,
    { replica: name, source: old.name, forMs: BACKLOG_MS },
    steps,
  );
  await withSql(stage.stack, old.name, addBallast);
  const backlog = subtract(await has(old.name), await has(name));
  const locks = await stopApplying(stage, [name], steps);
  steps.did(`The operator was resumed, with a backlog of ${count(backlog)} transactions.`);
  return Object.assign(locks, { name, backlog });
}

/**
 * Waits until a lagging replica has received enough of its backlog for `isTime` to return true.
 * @param isTime called with the fraction of the backlog received so far, from 0 to 1
 * @returns the fraction at which `isTime` returned true
 */
function untilReceived(
  { stack, signal }: Stage,
  { name, backlog }: CatchUp,
  steps: Steps,
  isTime: (share: number, reception: Reception) => boolean,
): Promise<number> {
  return withSql(stack, name, (sql) =>
    untilEffect(`The catch-up of ${name}`, { signal, everyMs: 1 }, async () => {
      const reception = await receptionOf(sql);
      const share = 1 - count(subtract(backlog, reception.has)) / count(backlog);
      if (!isTime(share, reception)) return null;
      steps.saw(
        `${name} has received ${Math.floor(share * 100)} % of its backlog, with ` +
          `sync_relay_log = ${reception.syncRelayLog} and acknowledgments ` +
          `${reception.acknowledges ? 'on' : 'off'}.`,
      );
      return share;
    }),
  );
}

/**
 * Cuts the power of all members while a replica is catching up, so that the replica restarts with a
 * partly written relay log. The old primary loses its disk, so the new primary needs that replica
 * to acknowledge commits.
 */
export const powerCutDuringCatchUp: Fault = inSteps(async (stage, steps) => {
  const processes = await processesOf(stage);
  using catchUp = await beginCatchUp(stage, processes, steps);
  if ((await untilReceived(stage, catchUp, steps, (share) => share > 0.1)) === 1) {
    throw new Error(
      `${catchUp.name} caught up before the drill could cut the power, so this run is invalid. Run it again.`,
    );
  }
  await cutPower(stage, processes, steps);
});

/** The number of commits that the caught-up replica must acknowledge alone before the power cut. */
const SOLE_ACKNOWLEDGMENTS = 50;

/**
 * Cuts the power just after a lagging replica has caught up and become the only replica that
 * acknowledges writes. This tests that the replica synced its backlog to disk before acknowledging
 * new writes. Otherwise the power cut would damage the backlog in the relay log, and the
 * acknowledged writes that follow it would be lost.
 */
export const powerCutAfterCatchUp: Fault = inSteps(async (stage, steps) => {
  const processes = await processesOf(stage);
  const { old } = processes;
  const [lagging, other] = processes.replicas;
  const { stack, signal } = stage;
  await withSql(stack, old.name, async (sql) => {
    const committed = async (): Promise<number> => count((await receptionOf(sql)).has);
    using catchUp = await beginCatchUp(stage, processes, steps);
    await untilReceived(
      stage,
      catchUp,
      steps,
      (share, { acknowledges }) => share === 1 && acknowledges,
    );
    steps.did(`${other.name} was frozen.`);
    using _frozen = suspend(other);
    await untilFrozen(other, signal);
    const enough = (await committed()) + SOLE_ACKNOWLEDGMENTS;
    await untilEffect(
      `Acknowledgments by ${lagging.name}`,
      { signal },
      async () => (await committed()) >= enough,
    );
    steps.saw(`${lagging.name} alone acknowledged ${SOLE_ACKNOWLEDGMENTS} commits or more.`);
    await cutPower(stage, processes, steps);
  });
});
