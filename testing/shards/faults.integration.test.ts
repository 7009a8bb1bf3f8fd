import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { DATABASE } from '../../common/names.ts';
import { signalProcess, stateOf } from '../../common/system/processes.ts';
import { startCli, type RunningCli } from '../../drills/harness/cli.ts';
import { SLOW } from '../../drills/harness/wait.ts';
import { problemsOfMembers } from '../../drills/stack/health.ts';
import { primaryOf, withSql } from '../../drills/stack/members.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { shardOfId } from '../../service/shards/map.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';
import { RepeatingClients, type StoredRow } from './clients.ts';
import type { Hold } from './fixtures/holds.ts';
import { lastReport, shardOf, stepsOf, type Step } from './fixtures/steps.ts';

type Fault = 'SIGKILL' | 'SIGSTOP';

interface Installation {
  readonly t: TestContext;
  readonly stack: Stack;
  readonly clients: RepeatingClients;
  readonly scale: (shards: number) => RunningCli;
  /** Called when the test ends, before the stack stops. */
  readonly undo: (() => void)[];
}

async function install(t: TestContext, shards: number): Promise<Installation> {
  const repository = temporaryDirectory('holdfast-backups-');
  const own = await OwnStack.create({ repository, shards, maxShards: shards + 1 });
  const undo: (() => void)[] = [];
  t.after(async () => {
    for (const one of undo) one();
    await own.end();
    own.remove();
  });
  const stack = await own.start(t.signal);
  await until({ ...SLOW, what: 'The first shards' }, async () => {
    const { shards: views = [] } = await stack.status();
    return views.filter(({ joined }) => joined).length === (shards === 1 ? 0 : shards);
  });
  const clients = new RepeatingClients(...stack.urls);
  undo.push(() => void clients.stop());
  const scale = (shards: number): RunningCli => {
    const command = startCli(['--data', own.dataDir, 'scale', `shards=${shards}`], own.env);
    undo.push(() => command.child.kill('SIGKILL'));
    return command;
  };
  return { t, stack, clients, scale, undo };
}

/**
 * Waits until the shard can tolerate losing its primary, and the web processes have recovered from
 * earlier faults. Returns the targets of the next fault: the shard's primary and one web process.
 */
const victimsOf = (stack: Stack, step: Step, web: string) =>
  until({ ...SLOW, what: `The recovery before "${step.name}"` }, async () => {
    const shard = await shardOf(stack, step.shard);
    const [{ operator }, { processes }] = await Promise.all([shard.status(), stack.status()]);
    if (operator === null || problemsOfMembers(operator, shard.memberNames).length > 0) return null;
    const webs = processes.filter(({ kind, name }) => kind === 'web' && name !== step.restarting);
    if (webs.some(({ state, health }) => state !== 'running' || health !== 'ok')) return null;
    const primary = await shard.process(operator.primary ?? '');
    const victim = await stack.process(web);
    return primary && victim && { shard, epoch: operator.epoch ?? 0, primary, web: victim };
  });

async function untilDuring(
  stack: Stack,
  added: number,
  { name, report }: Step,
  hold: Hold,
): Promise<void> {
  await until(
    { ...SLOW, what: `The step "${name}"` },
    async () => lastReport(stack, added) === report && (await hold.isBlocking()),
  ).catch((cause: unknown) => {
    const record = readFileSync(pathsIn(stack.dataDir).operation, 'utf8');
    throw new Error(`"${name}" is not held. The operation: ${record}`, { cause });
  });
}

/**
 * Adds a shard. During every step, sends the signal `fault` to a web process, the `holdfast scale`
 * command and one shard's primary.
 */
async function addShard(installation: Installation, added: number, fault: Fault): Promise<void> {
  const { t, stack, clients, scale, undo } = installation;
  const steps = stepsOf(stack, (await stack.status()).pid, added);
  const holdOf = async (step?: Step): Promise<Hold | undefined> => {
    const hold = await step?.hold();
    if (hold !== undefined) undo.push(hold.release);
    return hold;
  };
  const strike = async (pid: number | undefined): Promise<number> => {
    assert.ok(pid !== undefined && stateOf(pid) === 'runs');
    if (fault === 'SIGSTOP') undo.push(() => signalProcess(pid, 'SIGCONT'));
    signalProcess(pid, fault);
    await until({ ...SLOW, what: `The effect of ${fault}` }, () => stateOf(pid) !== 'runs');
    return pid;
  };

  let hold = await holdOf(steps[0]);
  let command = scale(added + 1);
  for (const [index, step] of steps.entries()) {
    assert.ok(hold !== undefined);
    const failedBefore = clients.failures.length;
    await untilDuring(stack, added, step, hold);
    await until({ ...SLOW, what: 'Output of the command' }, () => command.output() !== '');
    const webName = step.restarting === undefined ? `web-${index % 2}` : 'web-1';
    const { shard, epoch, primary, web } = await victimsOf(stack, step, webName);
    const next = await holdOf(steps[index + 1]);

    const struck = [await strike(web.pid), await strike(command.child.pid)];
    // Signal the primary last, because the test may be pausing this step with a lock on that
    // primary.
    await untilDuring(stack, added, step, hold);
    struck.push(await strike(primary.pid));
    hold.release();
    hold = next;

    if (fault === 'SIGKILL') command = scale(added + 1);
    const successor = await until({ ...SLOW, what: 'The failover' }, async () => {
      const operator = await shard.operator();
      return (operator?.epoch ?? 0) > epoch ? (operator?.primary ?? null) : null;
    });
    if (fault === 'SIGSTOP') for (const pid of struck) signalProcess(pid, 'SIGCONT');
    t.diagnostic(
      `${step.name}: ${fault} to ${web.name}, the command and ${primary.name} of shard ${step.shard}, ` +
        `succeeded by ${successor}; ${clients.failures.length - failedBefore} requests failed`,
    );
  }
  const { code, stdout, stderr } = await command.ended;
  assert.equal(code, 0, stdout + stderr);
  await until(
    { ...SLOW, what: `Rows on shard ${added}` },
    () => [...clients.ids.values()].filter((id) => shardOfId(id) === added).length >= 30,
  );
}

/** Reads the rows directly from each shard's primary, bypassing the service. */
async function storedRows(
  { stack, t }: Installation,
  count: number,
): Promise<readonly StoredRow[]> {
  const rows: StoredRow[] = [];
  for (let number = 0; number < count; number += 1) {
    const shard = await shardOf(stack, number);
    await shard.waitForHealth(180_000, t.signal);
    const [own] = await withSql(shard, await primaryOf(shard, t.signal), (sql) =>
      sql.query<(RowDataPacket & StoredRow)[]>(`SELECT id, address FROM ${DATABASE}.property`),
    );
    assert.deepEqual(new Set(own.map(({ id }) => shardOfId(id))), new Set([number]));
    rows.push(...own);
  }
  return rows;
}

for (const [added, fault] of [
  [1, 'SIGKILL'],
  [1, 'SIGSTOP'],
  [2, 'SIGKILL'],
  [2, 'SIGSTOP'],
] as const) {
  const title = `adding shard ${added} with ${fault} at every step loses and duplicates nothing`;
  const skip = process.platform !== 'linux' && 'needs /proc';
  slowTest(title, { timeout: 900_000, skip }, async (t) => {
    const installation = await install(t, added);
    const { clients } = installation;
    clients.start(4);
    await addShard(installation, added, fault);
    const stored = await clients.verify(() => storedRows(installation, added + 1));
    t.diagnostic(`${stored.requests} requests, ${stored.failed} failed, ${stored.rows} rows`);
    for (const failure of clients.failures.slice(0, 5)) t.diagnostic(failure);
    for (const { lost, duplicated } of [stored, await clients.verify()])
      assert.deepEqual({ lost, duplicated }, { lost: [], duplicated: [] });
  });
}
