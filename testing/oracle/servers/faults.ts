import { truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { anotherPrimary, primaryOf, takeDown } from '../../harness/cluster.ts';
import type { GatewayBed } from '../../harness/gateway.ts';
import type { Timing } from '../script.ts';
import { asRoot } from './cluster.ts';
import { select } from './databases.ts';

/**
 * Sends the next command of every test session that was assigned `timing`. A timing, such as
 * `unreplicated`, says how far a command gets before the injected fault interrupts it.
 * @returns the number of sessions that sent a command
 */
export type Send = (timing: Timing) => number;

async function binlogEnd(root: Connection): Promise<readonly [file: string, position: number]> {
  const [[file = '', position] = []] = await select(root, 'SHOW BINARY LOG STATUS');
  return [file, Number(position)];
}

/**
 * Waits until `expected` sessions are blocked in a commit, or their number stops growing.
 * @returns the number of blocked sessions
 */
async function waitingCommits(root: Connection, expected: number): Promise<number> {
  let count = 0;
  for (let quietPolls = 0; count < expected && quietPolls < 10; quietPolls += 1) {
    const waiting = (await select(root, 'SHOW PROCESSLIST')).filter(
      (thread) =>
        thread[1]?.startsWith('oracle_') && /handler commit|semi-sync/.test(thread[6] ?? ''),
    );
    if (waiting.length > count) {
      count = waiting.length;
      quietPolls = 0;
    }
    await sleep(30);
  }
  return count;
}

/**
 * Kills the primary while commands are in flight at three stages: replicated, not yet replicated,
 * and not yet received by the primary. The replicas are frozen first, so that no commit is
 * acknowledged. The first group of commands still replicates, because the replicas read those
 * transactions from their socket buffers when they resume.
 */
export async function kill(bed: GatewayBed, send: Send): Promise<void> {
  const primary = await bed.primary();
  const replicas = bed.cluster.members.filter((member) => member !== primary);
  const [file, position] = await asRoot(primary, async (root) => {
    const threads = await select(root, 'SHOW PROCESSLIST');
    const senders = threads.filter((thread) => thread[4]?.startsWith('Binlog Dump'));
    await Promise.all(replicas.map((replica) => replica.freeze()));
    const end = await binlogEnd(root);
    const replicated = await waitingCommits(root, send('replicated'));
    for (const [id] of senders) await root.query(`KILL ${id}`);
    await waitingCommits(root, replicated + send('unreplicated'));
    return end;
  });
  await primary.freeze();
  send('unreceived');
  await sleep(50);
  await takeDown(bed.cluster, primary);
  await Promise.all(replicas.map((replica) => replica.thaw()));
  // Truncate the unacknowledged commits from the old primary's binary log, so that the member
  // rejoins without a slow re-seed.
  await truncate(join(primary.dataDir, file), position);
  await anotherPrimary(bed.operator, primary.name);
  bed.cluster.down.delete(primary.name);
}

/**
 * Runs a switchover while sessions send commands. A switchover cannot be paused at exact points, so
 * commands are sent three times: when the switchover starts, 500 ms later, and when the old primary
 * loses its role.
 */
export async function switchover(bed: GatewayBed, send: Send): Promise<void> {
  const { name } = await bed.primary();
  const timers: NodeJS.Timeout[] = [];
  const start = (): void => {
    send('replicated');
    timers.push(
      setTimeout(() => send('unreplicated'), 500),
      setInterval(() => primaryOf(bed.operator) !== name && send('unreceived'), 5),
    );
  };
  await bed.switchover(start).finally(() => timers.forEach(clearTimeout));
  await anotherPrimary(bed.operator, name);
}
