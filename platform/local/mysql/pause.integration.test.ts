import assert from 'node:assert/strict';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { assertPaused, remedyFor } from '../testing/pause-member.ts';

slowTest('only one member is ever paused', { timeout: 400_000 }, async (t) => {
  const stack = await TestStack.start(...set('databaseOnly=true', 'backup.enabled=true'));
  t.after(stack.kill);
  await stack.healthy();
  let member = '';

  await t.test('a pause is refused while another member is unhealthy', async () => {
    stack.signal('mysql-2', 'SIGSTOP');
    await stack.until('a degraded cluster', ({ operator }) => operator?.situation === 'degraded');
    const { stderr } = await stack.run('pause', 'mysql-1');
    stack.signal('mysql-2', 'SIGCONT');
    assert.match(stderr, /^Cannot pause mysql-1: mysql-2 is unreachable/);
    await stack.healthy();
    assert.doesNotMatch(await stack.output('status'), /pause operation/);
  });

  await t.test('one of two simultaneous requests is refused', async () => {
    const both = await Promise.all(['mysql-1', 'mysql-2'].map((one) => stack.run('pause', one)));
    assert.deepEqual(new Set(both.map(({ code }) => code)), new Set([0, 1]));
    member = both[0]?.code === 0 ? 'mysql-1' : 'mysql-2';
    await assertPaused(stack, member);
    assert.match(await stack.output('pause', member), /^mysql-\d is paused\./);
  });

  await t.test('commands that need all members name the remedy', async () => {
    for (const args of [
      ['pause', 'mysql-0'],
      ['switchover', member],
      ['verify'],
      ['passwords', 'change'],
      ['upgrade-mysql', '--check'],
      ['reload', ...set('mysql.config.max_connections=300')],
    ]) {
      const { code, stderr } = await stack.run(...args);
      assert.match(stderr, remedyFor(member), args.join(' '));
      assert.match(stderr, /OPERATION_REFUSED/);
      assert.equal(code, 1);
    }
    assert.match((await stack.run('doctor')).stdout, remedyFor(member));
  });

  await t.test('the other two can switch over, and are backed up', async () => {
    assert.match(await stack.output('switchover'), /is now the primary \(previously mysql-0\)/);
    await stack.output('database', 'create', 'shop');
    await stack.output('backup');
  });

  await t.test('the member can be resumed while the primary is lost', async () => {
    const primary = (await stack.status()).operator?.primary ?? '';
    stack.signal(primary, 'SIGSTOP');
    assert.match(await stack.output('resume', member), /is back in service\.$/);
    assert.notEqual((await stack.status()).operator?.primary, primary);
    stack.signal(primary, 'SIGCONT');
    await stack.healthy();
    await stack.assertEverywhere("SHOW DATABASES LIKE 'shop'", ['shop']);
  });
});
