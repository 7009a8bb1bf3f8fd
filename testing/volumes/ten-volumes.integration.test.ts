import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from '../../common/system/run.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import { slowTest } from '../tiers.ts';
import { MEMBERS, OPTIONS, SmallVolumes } from './fixtures/small-volumes.ts';

/* Each test writes ten times as much binary log as a member's volume holds. No write may fail. */

async function startWithBackups(
  t: Parameters<typeof SmallVolumes.start>[0],
): Promise<SmallVolumes> {
  const bed = await SmallVolumes.start(t, { hasBackups: true });
  await bed.stack.until('a full backup', ({ backup }) => typeof backup?.provenAt === 'string');
  return bed;
}

async function restorableNow(bed: SmallVolumes) {
  const now = new Date().toISOString();
  await bed.update();
  const { backup } = await bed.stack.until(
    'a restore window that reaches the present',
    (status) => (status.backup?.restorableUntil ?? '') > now,
  );
  return backup ?? assert.fail();
}

slowTest('with backups, only archived binary logs are purged', OPTIONS, async (t) => {
  const bed = await startWithBackups(t);
  await bed.write(10);
  await bed.assertComplete();
  assert.deepEqual((await restorableNow(bed)).gaps, []);
  const events = await bed.events();
  for (const member of MEMBERS) assert.match(events, RegExp(`BINLOGS_PURGED_FOR_SPACE ${member}`));
  assert.doesNotMatch(events, /UNARCHIVED|RESEED_STARTED|VOLUME_LOW/);
});

slowTest(
  'with the repository down and then the archive stopped, the lost restore window is reported and closed',
  OPTIONS,
  async (t) => {
    const bed = await startWithBackups(t);
    const store = dirname(bed.repository);
    renameSync(store, `${store}-away`);
    writeFileSync(store, '');
    await bed.write(7);
    // The backup volume takes the binary logs in the meantime.
    assert.doesNotMatch(await bed.events(), /UNARCHIVED/);
    // The supervisor would replace a frozen process, so it is frozen too.
    const { supervisor, processes } = requireRunning(bed.stack.dataDir);
    const backup = processes.find(({ name }) => name === 'backup') ?? assert.fail();
    const frozen = [supervisor.pid, -backup.pid];
    for (const pid of frozen) process.kill(pid, 'SIGSTOP');
    try {
      await bed.write(3);
    } finally {
      for (const pid of frozen) process.kill(pid, 'SIGCONT');
    }
    assert.match(await bed.events(), /UNARCHIVED_BINLOGS_PURGED/);
    rmSync(store);
    renameSync(`${store}-away`, store);
    await bed.assertComplete();
    const { gaps } = await restorableNow(bed);
    assert.equal(gaps.length, 1);
    assert.notEqual(gaps[0]?.to, null);
  },
);

slowTest(
  'a replica that was away is re-seeded, without its old binary logs',
  OPTIONS,
  async (t) => {
    const bed = await SmallVolumes.start(t);
    const { stack } = bed;
    await bed.write(1);
    const primary = await stack.primary();
    const away = MEMBERS.find((name) => name !== primary) ?? assert.fail();
    // mysqld cannot start while a directory has the name of its configuration.
    const settings = join(stack.dataDir, away, 'my.cnf');
    rmSync(settings);
    mkdirSync(settings);
    stack.signal(away, 'SIGKILL');
    await bed.write(9);
    assert.match(await bed.events(), RegExp(`REPLICA_BINLOGS_PURGED .* that ${away} had not`));
    rmSync(settings, { recursive: true });
    await bed.assertComplete();
    assert.match(await bed.events(), RegExp(`RESEED_COMPLETED ${away}`));
    const kept = await run(['du', '-sm', join(stack.dataDir, away, 'binlogs-kept')]);
    assert.ok(Number.parseInt(kept.stdout) < 32, kept.stdout);
  },
);
