import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { EPOCH_TABLE, USERS } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { openReplication } from '../../testing/harness/replication.ts';
import { startMembers } from '../../testing/harness/servers.ts';
import { DeadlineError, openSession, SessionError } from './session.ts';
import { askStatus } from './status/status.ts';

const LIMIT = { timeout: 60_000 };
const servers = await startMembers({ count: 1 });
after(() => servers.stop());

const sockets = (): number =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;
await waitFor('the connections of the startup to close', () => sockets() === 0);

const open = (graceMs = 0) => {
  const [member] = servers.members;
  assert.ok(member !== undefined);
  return openSession({
    member,
    login: { user: USERS.operator, password: servers.passwords.operator },
    via: 'admin',
    deadlineMs: 5000,
    graceMs: () => graceMs,
  }).then((session) => ({ session, member }));
};

test('a statement that times out is rejected, and its session stays open', LIMIT, async () => {
  const { session } = await open();
  await assert.rejects(session.query('DO SLEEP(0.3)', 50), DeadlineError);
  assert.equal(session.alive, true);
  session.end();
  assert.equal(session.alive, false);
});

test(
  'a statement that exceeds its timeout still succeeds within the grace period for a slow member',
  LIMIT,
  async () => {
    const { session } = await open(20_000);
    assert.deepEqual(await session.query('SELECT SLEEP(0.2) AS slept', 20), [{ slept: 0 }]);
    session.end();
  },
);

test(
  'repeating the member status query on one session returns current values each time',
  LIMIT,
  async () => {
    await openReplication(servers.members);
    const { session } = await open();
    const { session: other } = await open();
    const status = async (): Promise<readonly unknown[]> => {
      const { readOnly, offline, source, row, executed } = await askStatus(
        (sql) => session.query(sql, 5000),
        1,
      );
      return [readOnly, offline, source, row?.epoch, [...executed.values()].flat().at(-1)?.last];
    };
    const before = [await status(), await status(), await status()];
    const last = Number(before[0]?.at(-1));
    assert.deepEqual(
      before,
      Array.from({ length: 3 }, () => [false, false, false, 1, last]),
    );
    await other.query(`UPDATE ${EPOCH_TABLE} SET epoch = 2`, 5000);
    await other.query(
      `SET GLOBAL super_read_only = ON, GLOBAL offline_mode = ON,
    GLOBAL rpl_semi_sync_source_enabled = ON`,
      5000,
    );
    assert.deepEqual(await status(), [true, true, true, 2, last + 1]);
  },
);

test('ending a session closes its socket, even if the member is frozen', LIMIT, async () => {
  const before = sockets();
  const { session, member } = await open();
  assert.equal(sockets(), before + 1);
  await member.freeze();
  session.end();
  await waitFor('the socket to close', () => sockets() === before);
  await member.thaw();
});

test('both idle and busy sessions detect that mysqld was killed', LIMIT, async () => {
  const { session: idle, member } = await open();
  const { session: busy } = await open();
  const { session: unread } = await open();
  const hanging = assert.rejects(busy.query('DO SLEEP(30)', 30_000), SessionError);
  await sleep(100);
  // Freeze mysqld so that the next query stays unread. Killing a process with unread data resets
  // the TCP connection, which this test must also cover.
  await member.freeze();
  const waiting = assert.rejects(unread.query('DO 0', 30_000), SessionError);
  await sleep(100);
  await member.kill('SIGKILL');
  await Promise.all([hanging, waiting]);
  await Promise.all([idle.lost, busy.lost, unread.lost]);
  assert.deepEqual([idle.alive, busy.alive, unread.alive], [false, false, false]);
  await member.start();
});
