import assert from 'node:assert/strict';
import { after } from 'node:test';
import {
  checkNothingLost,
  clientOf,
  type Load,
  makeTable,
  sameEverywhere,
  startLoad,
  write,
} from '../../../operator/testing/load.ts';
import { lastPrimaryOf, startCluster, stateOf, waitUntilHealthy } from '../../cluster.ts';
import type { TestMember } from '../../servers.ts';
import type { TestProxy } from '../../sync-proxy.ts';
import { STRICT, waitFor } from '../../wait.ts';

/* One healthy cluster, with an operator and the table of load.ts, for all tests of a file. */

export const cluster = await startCluster();
after(() => cluster.stop());
export let operator = cluster.operate();
await makeTable(cluster.member(await waitUntilHealthy(operator, 120_000)));
await sameEverywhere(cluster.members);

/** Starts the next operator, after a test has stopped {@link operator}. */
export function replaceOperator(): void {
  operator = cluster.operate();
}

export const primary = (): TestMember => cluster.member(lastPrimaryOf(operator) ?? '');

export function replicas(of = primary()): readonly [TestMember, TestMember] {
  const [first, second] = cluster.members.filter((member) => member !== of);
  assert.ok(first && second);
  return [first, second];
}

export const proxyOf = (member: TestMember): TestProxy =>
  cluster.proxies[cluster.members.indexOf(member)] ?? assert.fail(member.name);

export const nothingLost = (load: Load): Promise<void> => checkNothingLost(cluster, operator, load);

/** Polls until a condition holds. A timeout shows the operator's state. */
export const within = (timeoutMs: number, what: string, holds: () => boolean | Promise<boolean>) =>
  waitFor(what, holds, { ...STRICT, timeoutMs, why: () => stateOf(operator) });

/** Like {@link within}, but polls less often, for a condition that opens connections. */
export const queryUntil = (timeoutMs: number, what: string, holds: () => Promise<boolean>) =>
  waitFor(what, holds, { ...STRICT, timeoutMs, everyMs: 100, why: () => stateOf(operator) });

/** The operator's last observation of a member. */
export const observed = ({ name }: TestMember) =>
  operator.loop.observe().members.find((one) => one.name === name) ?? assert.fail(name);

/** Returns a function that gives the text of the operator's events since this call. */
export function watchEvents(): () => string {
  const since = new Date().toISOString();
  return () =>
    operator.context.journal.events
      .filter(({ at }) => at >= since)
      .map(({ text }) => text)
      .join('\n');
}

/** Starts writers, and waits for their first acknowledgments. */
export async function runningLoad(): Promise<Load> {
  const load = startLoad(cluster);
  await load.more();
  return load;
}

/** Inserts one row, and waits for its acknowledgment. */
export async function insertOn(member: TestMember, value: string): Promise<void> {
  using client = await clientOf(member);
  await write(client, value);
}
