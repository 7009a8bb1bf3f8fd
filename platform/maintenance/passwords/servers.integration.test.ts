import assert from 'node:assert/strict';
import { test } from 'node:test';
import { USERS } from '../../../common/names.ts';
import { connectSql } from '../../../drills/harness/sql.ts';
import { startRedis } from '../../../testing/harness/redis.ts';
import { openReplication, value } from '../../../testing/harness/replication.ts';
import { startMembers, TEST_PASSWORDS } from '../../../testing/harness/servers.ts';
import { askRedis } from '../../local/redis/client.ts';
import { addToMysql, addToRedis } from './servers.ts';

const secrets = (prefix: string) =>
  Object.fromEntries(
    Object.entries({ ...USERS, root: 'root' }).map(([role, user]) => [
      user,
      prefix + TEST_PASSWORDS[role as keyof typeof TEST_PASSWORDS],
    ]),
  );

test('retrying the rotation step that adds new passwords leaves both the old and the new passwords valid on every member', async (t) => {
  const { members, stop } = await startMembers({ count: 3 });
  t.after(stop);
  await openReplication(members);
  using root = await (members[0] ?? assert.fail()).connectAsRoot();
  await root.query('SET ROLE ALL');
  const sql = (statement: string) => root.query(statement).then(() => []);
  await addToMysql({ sql }, secrets(''), secrets('new-'));
  await addToMysql({ sql }, secrets(''), secrets('new-'));

  const executed = await value<string>(root, 'SELECT @@gtid_executed');
  for (const member of members) {
    using observer = await member.connectAsRoot();
    await observer.query('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [executed]);
    for (const password of [TEST_PASSWORDS.operator, `new-${TEST_PASSWORDS.operator}`]) {
      const login = { host: member.host, port: member.port, user: USERS.operator, password };
      using session = await connectSql({ ...login, allowPublicKeyRetrieval: true });
      assert.equal(await value(session, 'SELECT CURRENT_USER()'), 'holdfast_operator@%');
    }
  }
});

test('a Sentinel that restarts between the steps that add a password accepts that password', async (t) => {
  const { servers, sentinels, passwords, stop } = await startRedis({ count: 1 });
  t.after(stop);
  const nodes = { redis: servers[0] ?? assert.fail(), sentinel: sentinels[0] ?? assert.fail() };
  const redis = async (kind: keyof typeof nodes, commands: readonly string[]) => {
    await askRedis(nodes[kind], { commands, ...passwords, timeoutMs: 5000 });
    await nodes.sentinel.kill('SIGKILL');
    await nodes.sentinel.start();
  };
  await addToRedis({ redis }, { redis: 'new', redis_service: 'new-service' });
  const ping = { commands: ['PING'], password: 'new', timeoutMs: 5000 };
  assert.match(String(await askRedis(nodes.sentinel, ping)), /PONG/);
});
