import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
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

/** A link to the donor that stalls after a megabyte. MySQL's rate limit lets a small clone pass. */
async function stallingLink() {
  const stalled = Promise.withResolvers<() => void>();
  const server = createServer((client) => {
    const member = connect(donor.port, donor.host);
    for (const socket of [client, member]) socket.on('error', () => undefined);
    client.pipe(member);
    member.on('data', (bytes) => {
      client.write(bytes);
      if (member.bytesRead < 1e6) return;
      member.pause();
      stalled.resolve(() => member.destroy());
    });
  });
  await once(server.listen(0, donor.host).unref(), 'listening');
  return { port: (server.address() as AddressInfo).port, stalled: stalled.promise };
}

function startClone(port = donor.port) {
  const over = new AbortController();
  const seen = { text: '', hasEnded: false };
  const cloning = {
    mysqld,
    access: { ...passwords, encryption: undefined, caFile: '' },
    directory: temporaryDirectory('holdfast-clone-'),
    isSpare: () => true,
    report: (text: string) => void (seen.text = text),
    signal: over.signal,
  };
  const ended = cloneMember(cloning, { name: donor.name, host: donor.host, port })
    .catch((error: Error) => error.message)
    .finally(() => (seen.hasEnded = true));
  return {
    ended,
    cancel: () => over.abort(new Error('canceled')),
    waits: () => waitFor('the wait', () => seen.hasEnded || seen.text.includes('another clone')),
  };
}

test('a clone waits while its donor serves another one, and can be canceled meanwhile', async (t) => {
  const link = await stallingLink();
  const first = startClone(link.port);
  t.after(first.cancel);
  const cut = await link.stalled;
  const [second, third] = [startClone(), startClone()];
  await Promise.all([second.waits(), third.waits()]);
  third.cancel();
  assert.equal(await third.ended, 'canceled');

  first.cancel();
  assert.equal(await first.ended, 'canceled');
  cut();
  const copy = await second.ended;
  assert.ok(existsSync(join(copy, 'mysql.ibd')), copy);
});
