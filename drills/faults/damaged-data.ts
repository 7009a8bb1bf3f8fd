import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { count, parseGtidSet } from '../../common/gtid/set.ts';
import { DATABASE, TABLES } from '../../common/names.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import type { Fault, DrillContext, Stage } from '../scenario.ts';
import { valueOn, withSql } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { untilExited, kill, suspendSupervisor } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { allNamed, primary, replica, replicaNames, restarted, type Victim } from './victims.ts';

/* Faults in which members lose their data or diverge from the primary. */

export const serverUuid = ({ stack }: DrillContext, name: string): Promise<string> =>
  valueOn(stack, name, '@@server_uuid');

/** Waits until a re-seed or a rewind has given a member a new server UUID, and returns it. */
export const nextUuid = (stage: DrillContext, name: string, before: string): Promise<string> =>
  untilEffect(`A new server UUID of ${name}`, { signal: stage.signal, everyMs: 250 }, async () => {
    const now = await serverUuid(stage, name);
    return now !== before && now;
  });

export const reseeded = async (
  stage: DrillContext,
  name: string,
  before: string,
): Promise<string> =>
  `${name} was re-seeded; its new server UUID is ${await nextUuid(stage, name, before)}.`;

/** A replica is killed and its data deleted. */
export const replicaWiped: Fault = inSteps(async (stage, steps) => {
  const victim = await replica(stage);
  const before = await serverUuid(stage, victim.name);
  await wipe(stage, [victim], steps);
  steps.saw(await reseeded(stage, victim.name, before));
});

/**
 * Deletes the data of both replicas at once. The primary's oldest binary logs are purged, so the
 * replicas can recover only by cloning the primary.
 * @param thenKill the member to kill during the clone
 */
export const replicasWiped = (thenKill: 'nobody' | 'the primary'): Fault =>
  inSteps(async (stage, steps) => {
    const source = await primary(stage);
    const victims = await allNamed(stage, await replicaNames(stage));
    const before = await Promise.all(victims.map(({ name }) => serverUuid(stage, name)));
    steps.saw(await purgeBinlogs(stage, source.name));
    await wipe(stage, victims, steps);
    if (thenKill === 'the primary') {
      steps.saw(await untilCloning(stage, source.name));
      kill(source, steps);
      steps.saw(await restarted(stage, source));
    }
    for (const [index, { name }] of victims.entries()) {
      steps.saw(await reseeded(stage, name, before[index] ?? ''));
    }
  });

async function wipe(
  { stack, signal }: Stage,
  victims: readonly Victim[],
  steps: Steps,
): Promise<void> {
  using _supervisor = suspendSupervisor((await stack.status()).pid);
  for (const victim of victims) kill(victim, steps);
  for (const victim of victims) {
    await untilExited(victim, signal);
    rmSync(memberDirectory(join(stack.dataDir, victim.name)).data, { recursive: true });
  }
  steps.did(`The data of ${victims.map(({ name }) => name).join(' and ')} was deleted.`);
}

/** Deletes all but the newest binlogs of a member, as happens after some days. */
export const purgeBinlogs = ({ stack, signal }: DrillContext, name: string): Promise<string> =>
  withSql(stack, name, async (sql) => {
    const setting = '@@global.binlog_expire_logs_seconds';
    const [[before]] = await sql.query<RowDataPacket[]>(`SELECT ${setting} AS seconds`);
    await sql.query('FLUSH BINARY LOGS');
    await sleep(3000, undefined, { signal });
    await sql.query(`SET ${setting} = 1`);
    await sql.query('FLUSH BINARY LOGS');
    await sql.query(`SET ${setting} = ?`, [before?.['seconds']]);
    const purged = count(parseGtidSet(await valueOn(stack, name, '@@global.gtid_purged')));
    if (purged === 0) {
      throw new Error(
        `${name} purged no binary logs, so an empty member would not need a re-seed.`,
      );
    }
    return `${name} purged the binary logs of its first ${purged} transactions.`;
  });

async function untilCloning({ stack, signal }: Stage, name: string): Promise<string> {
  return await untilEffect(`A clone from ${name}`, { signal, everyMs: 20 }, () =>
    withSql(stack, name, async (sql) => {
      const select = "SELECT ID FROM information_schema.processlist WHERE COMMAND = 'Clone'";
      const [rows] = await sql.query<RowDataPacket[]>(select);
      return rows.length === 0 ? null : `A clone from ${name} is in progress.`;
    }),
  );
}

/** A client writes directly to a replica, which must then be re-seeded. */
export const replicaDiverged: Fault = inSteps(async (stage, steps) => {
  const victim = await replica(stage);
  const before = await serverUuid(stage, victim.name);
  await withSql(stage.stack, victim.name, async (sql) => {
    steps.did(`A row was written directly to the replica ${victim.name}.`);
    await sql.query('SET GLOBAL super_read_only = OFF');
    // Give the row a `sold_time` that sorts last, so that the drill's clients never see the row in
    // a list response.
    await sql.query(
      `INSERT INTO ${DATABASE}.${TABLES.property} (address, sold_time) ` +
        "VALUES ('holdfast drill diverged', '2037-01-01')",
    );
    await sql.query('SET GLOBAL super_read_only = ON');
  });
  steps.saw(await reseeded(stage, victim.name, before));
});
