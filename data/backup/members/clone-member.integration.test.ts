import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { openReplication } from '../../../testing/harness/replication.ts';
import { type TestMember, startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { cloneMember } from './clone-member.ts';

const { mysqld } = await testPrograms();
const { members, passwords, stop } = await startMembers({ count: 2 });
after(stop);
await openReplication(members);
const [, donor] = members as readonly [TestMember, TestMember];

function startClone(cloneMiBPerSecond: number) {
  const over = new AbortController();
  const seen = { text: '', hasEnded: false };
  const cloning = {
    mysqld,
    access: { ...passwords, encryption: undefined, caFile: '' },
    directory: temporaryDirectory('holdfast-clone-'),
    cloneMiBPerSecond,
    isSpare: () => true,
    report: (text: string) => void (seen.text = text),
    signal: over.signal,
  };
  const ended = cloneMember(cloning, donor)
    .catch((error: Error) => error.message)
    .finally(() => (seen.hasEnded = true));
  return {
    ended,
    cancel: () => over.abort(new Error('canceled')),
    reports: (text: RegExp) => waitFor(String(text), () => seen.hasEnded || text.test(seen.text)),
  };
}

test('a clone waits while its donor serves another one, and can be canceled meanwhile', async (t) => {
  const first = startClone(1);
  t.after(first.cancel);
  await first.reports(/: [1-9]\d* of/);
  const [second, third] = [startClone(0), startClone(0)];
  await Promise.all([second, third].map((one) => one.reports(/waiting for another clone/)));
  third.cancel();
  assert.equal(await third.ended, 'canceled');

  first.cancel();
  assert.equal(await first.ended, 'canceled');
  const copy = await second.ended;
  assert.ok(existsSync(join(copy, 'mysql.ibd')), copy);
});
