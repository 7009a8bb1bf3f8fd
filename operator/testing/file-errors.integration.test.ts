import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { DiskFaults } from '../../drills/harness/disk-faults.ts';
import { missingForPreload } from '../../drills/harness/preload.ts';
import { anotherPrimary, epochOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { switchover } from '../switchover.ts';

const MISSING = missingForPreload();
const OPTIONS = { timeout: 170_000, skip: MISSING !== undefined && `needs ${MISSING}` };
const disk = OPTIONS.skip ? undefined : await DiskFaults.build(temporaryDirectory('file-errors-'));
// The members inherit the environment, so they must start after it is set.
Object.assign(process.env, disk?.env);
const {
  cluster,
  nothingLost,
  observed,
  operator,
  primary,
  replicas,
  runningLoad,
  watchEvents,
  within,
} = await import('./shared-cluster.ts');

const MESSAGES = { EIO: 'Input/output error', ENOSPC: 'No space left on device' } as const;
type ErrorCode = keyof typeof MESSAGES;

function failCreation(t: TestContext, { name }: TestMember, error: ErrorCode) {
  const rule = disk?.add({ member: name, operations: ['create'], error }) ?? assert.fail();
  t.after(rule.remove);
  return rule;
}

const untilReported = ({ name }: TestMember, error: ErrorCode) =>
  within(30_000, `a report about ${name}`, () => {
    const { situation, reason = '' } = operator.loop.decided ?? {};
    const cause = `${name} cannot create files (${MESSAGES[error]})`;
    return situation === 'degraded' && reason.includes(cause);
  });

/** DDL, and an insert that exceeds the binary log cache. */
const needFiles = (member: TestMember): Promise<void> =>
  member.run(
    'CREATE TABLE holdfast.large (id SERIAL, data LONGBLOB)',
    "INSERT INTO holdfast.large (data) VALUES (REPEAT('x', 2000000))",
    'DROP TABLE holdfast.large',
  );

/** Waits until each member has been checked for twice as long as a primary may fail. */
function untilCheckedAgain(): Promise<unknown> {
  const time = operator.context.clock.now() + 6000;
  return within(60_000, 'further checks', () =>
    cluster.members.every((member) => (observed(member).fileCheck?.at ?? 0) > time),
  );
}

async function replacePrimary(t: TestContext, error: ErrorCode): Promise<void> {
  const old = primary();
  const events = watchEvents();
  const rule = failCreation(t, old, error);
  await assert.rejects(needFiles(old));
  const began = performance.now();
  const next = cluster.member(await anotherPrimary(operator, old.name));
  t.diagnostic(`replaced after ${Math.round(performance.now() - began)} ms`);
  await needFiles(next);
  assert.match(events(), new RegExp(`primary is needed: ${old.name} cannot create files`));
  await untilReported(old, error);
  rule.remove();
  assert.equal(await waitUntilHealthy(operator, 120_000), next.name);
  assert.doesNotMatch(events(), /re-seed/);
}

test(
  'a primary that cannot create files hands over, and rejoins once it can',
  OPTIONS,
  async (t) => {
    const load = await runningLoad();
    t.after(() => load.stop());
    await replacePrimary(t, 'EIO');
    await nothingLost(load);
  },
);

slowTest('an idle primary without space for a file hands over', OPTIONS, async (t) => {
  await waitUntilHealthy(operator, 120_000);
  await within(60_000, 'the resting pace', () => operator.context.watch.pace === 'resting');
  await replacePrimary(t, 'ENOSPC');
});

slowTest('a switchover avoids a replica that cannot create files', OPTIONS, async (t) => {
  await waitUntilHealthy(operator, 120_000);
  const [bad, good] = replicas();
  const rule = failCreation(t, bad, 'EIO');
  await untilReported(bad, 'EIO');
  await switchover(operator.context, operator.loop, undefined);
  assert.equal(primary(), good);
  await needFiles(good);
  rule.remove();
  await waitUntilHealthy(operator, 120_000);
});

slowTest('the primary stays until both replicas can create files', OPTIONS, async (t) => {
  await waitUntilHealthy(operator, 120_000);
  const old = primary();
  const epoch = epochOf(operator);
  const load = await runningLoad();
  t.after(() => load.stop());
  const rule = failCreation(t, old, 'ENOSPC');
  const others = replicas().map((member) => failCreation(t, member, 'ENOSPC'));
  for (const member of cluster.members) await untilReported(member, 'ENOSPC');
  for (const other of others) {
    await untilCheckedAgain();
    await load.more();
    assert.equal(epochOf(operator), epoch);
    other.remove();
  }
  await anotherPrimary(operator, old.name);
  rule.remove();
  await nothingLost(load);
});

slowTest("a user's file errors do not replace the primary", OPTIONS, async () => {
  const old = cluster.member(await waitUntilHealthy(operator, 120_000));
  const epoch = epochOf(operator);
  const checked = untilCheckedAgain();
  // The encoded name of this table is too long for a file.
  const create = `CREATE TABLE holdfast.\`${'表'.repeat(64)}\` (id SERIAL)`;
  do await assert.rejects(old.run(create));
  while (
    await Promise.race([
      checked.then(() => false),
      operator.context.clock.sleep(100).then(() => true),
    ])
  );
  assert.equal(epochOf(operator), epoch);
  assert.equal(operator.loop.decided?.situation, 'healthy');
});
