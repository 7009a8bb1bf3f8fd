import { USERS } from '../../../common/names.ts';
import type { EventCode } from '../../../operator/event-codes.ts';
import { wallClock, writeThroughKill } from '../load/write-gap.ts';
import { rowOf } from '../results.ts';
import type { Case } from '../rounds.ts';
import { startLoneWriter, type LoneWriter } from '../servers/lone-writer.ts';

/**
 * The steps of a failover. Each ends with an operator event or an event that the client observes.
 */
const STEPS: readonly (readonly [what: string, end: EventCode | 'closed' | 'resumed'])[] = [
  ["the kernel frees mysqld's memory and closes its sockets", 'closed'],
  ['the operator detects the crash', 'PRIMARY_CHANGE_STARTED'],
  ['the operator checks the quorum and fences', 'MEMBERS_FENCED'],
  ['the operator elects', 'PRIMARY_ELECTED'],
  ['the operator promotes', 'PRIMARY_WRITABLE'],
  ['the gateway moves the session, which gets its OK', 'resumed'],
];

/** Kills the primary once. @returns when each step ended, ms after the kill */
async function timeSteps(
  { stack, write, primary }: LoneWriter,
  signal: AbortSignal,
): Promise<readonly number[]> {
  const victim = await primary();
  const times = new Map<string, number>();
  const witness = await stack.sql(victim.name, USERS.service);
  witness.once('error', () => times.set('closed', wallClock()));
  const { killedAt, resumedAt } = await writeThroughKill(victim.pid, write, signal).finally(() =>
    witness.destroy(),
  );
  times.set('resumed', resumedAt);
  for (const { code, at } of (await stack.operator())?.events ?? [])
    if (code !== undefined && Date.parse(at) > killedAt && !times.has(code))
      times.set(code, Date.parse(at));
  return STEPS.map(([, end]) => {
    const at = times.get(end);
    if (at === undefined) throw new Error(`No "${end}" after the kill. Check the operator's log.`);
    return at - killedAt;
  });
}

export const failoverSteps: Case = {
  name: 'failover-steps',
  says: 'the steps from kill -9 of the primary to the next OK of one writer through the gateway',
  run: async ({ testBed, pairs, signal, say }) => {
    await using servers = new AsyncDisposableStack();
    const writer = await startLoneWriter(testBed, servers);
    const runs: (readonly number[])[] = [];
    for (let run = 1; run <= pairs; run += 1) {
      say(`kill ${run} of ${pairs}`);
      runs.push(await timeSteps(writer, signal));
    }
    const durations = (first: number, last: number): number[] =>
      runs.map((ends) => (ends[last] ?? NaN) - (ends[first - 1] ?? 0));
    return [
      rowOf('from the kill to the next OK', 'ms', durations(0, STEPS.length - 1)),
      ...STEPS.map(([what], step) => rowOf(what, 'ms', durations(step, step))),
    ];
  },
};
