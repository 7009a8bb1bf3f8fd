import assert from 'node:assert/strict';
import { APP, LABELS } from '../../../../common/deployment/kubernetes.ts';
import type { History, HistoryEntry } from '../../../../common/history/entry.ts';
import { kubernetesHistory } from '../../../../platform/kubernetes/history.ts';
import { leaderIn } from '../../../../platform/kubernetes/in-pods.ts';
import type { Installation } from './installation.ts';

const OPERATORS = `${LABELS.component}=operator`;

/** Waits for the failover from a member, with the counts of all gateways. */
async function counted(installation: Installation, from: string, since = 0): Promise<HistoryEntry> {
  let found: HistoryEntry | undefined;
  await installation.until(`The entry of the failover from ${from}`, async () => {
    const { events } = await kubernetesHistory(installation, { since });
    found = events.findLast(({ code, failover }) => code === 'FAILOVER' && failover?.from === from);
    const sessions = found?.failover?.sessions;
    return (
      (sessions?.pending === 0 && sessions.incomplete.length === 0) ||
      assert.fail(JSON.stringify(found ?? events.slice(-10)))
    );
  });
  return found ?? assert.fail();
}

/**
 * Checks the history after the primary's pod was deleted while gateway sessions were open, and that
 * the status keeps that failover when the leading operator is replaced.
 */
export async function checkHistory(installation: Installation, deleted: string): Promise<void> {
  const entry = await counted(installation, deleted);
  assert.ok((entry.failover?.sessions?.continued ?? 0) > 0, JSON.stringify(entry));
  assert.ok((entry.durationMs ?? 0) > 0);
  const wanted = [`POD_DELETED ${deleted}`, 'REDIS_MASTER_CHANGED redis-', 'PRIMARY_PROMOTED'];
  await installation.until('The events of the other layers', async () => {
    const { events } = await kubernetesHistory(installation);
    const all = events.map(({ code, process }) => `${code} ${process}`).join('\n');
    return wanted.every((one) => all.includes(one)) || assert.fail(all);
  });

  const leader = await leaderIn(installation);
  await installation.run(['delete', 'pod', leader], { timeoutMs: 120_000 });
  await installation.untilStatus(
    "The failover in the next operator's status",
    ({ operator, events, lastFailover }) =>
      operator?.acting === true &&
      lastFailover?.at === entry.at &&
      events.some(({ code, member }) => code === 'PRIMARY_PROMOTED' && member === entry.process),
  );
  assert.match(
    await installation.holdfast('events', '--since', '1h'),
    new RegExp(`Failover from ${deleted} .*\n +cause: .*; sessions: \\d+ continued`),
  );
  const log = await installation.holdfast('logs', 'operator', '--since', '1h');
  assert.match(log, /"time":"\d{4}-/);
  assert.doesNotMatch(log, /"time":\d/);
  await installation.ready();
}

/** Causes three failovers, and reads them without an operator and after a restart of all pods. */
export async function checkHistoryAfterRestart(installation: Installation): Promise<void> {
  const expected: HistoryEntry[] = [];
  while (expected.length < 3) {
    await installation.ready();
    await installation.healthy();
    const primary = await installation.primary();
    // Times come from the cluster, whose clock may differ from this machine's.
    const { events } = await kubernetesHistory(installation);
    const last = events.findLast(({ failover }) => failover !== undefined);
    await installation.run(['delete', 'pod', primary], { timeoutMs: 300_000 });
    expected.push(await counted(installation, primary, last ? Date.parse(last.at) + 1 : 0));
  }
  const assertKept = async (): Promise<void> => {
    const json = await installation.holdfast('events', '--failovers', '--json');
    const { events, warnings } = JSON.parse(json) as History;
    assert.deepEqual(warnings, []);
    assert.deepEqual(
      events.filter(({ at }) => expected.some((one) => one.at === at)),
      expected,
    );
  };

  await installation.ready();
  const { spec } = await installation.get('deployments', 'operator');
  await installation.run(['scale', 'deployment/operator', '--replicas=0']);
  try {
    await installation.until(
      'The end of the operators',
      async () => (await installation.list('pods', OPERATORS)).length === 0,
    );
    await assertKept();
    const all = `--selector=${LABELS.name}=${APP}`;
    await installation.run(['delete', 'pods', all], { timeoutMs: 300_000 });
  } finally {
    await installation.run(['scale', 'deployment/operator', `--replicas=${spec.replicas}`]);
  }
  await installation.healthy();
  await installation.serving();
  await assertKept();
}
