import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkShard,
  credentialsIn,
  serviceAddress,
  shardAnnotations,
  updatedSecret,
} from './secret.ts';

test("a database's Secret points at the gateway Service, or at the shard's primary Service if there is no gateway", () => {
  assert.match(serviceAddress('db', true, 1).host, /^gateway\.db\.svc/);
  assert.match(serviceAddress('db', false, 1).host, /^mysql-primary\.db-shard-1\.svc/);
  assert.match(serviceAddress('db', false, 0).host, /^mysql-primary\.db\.svc/);
});

test('refuses to use a database on shard 0 when its Secret records that it is on shard 1', () => {
  const login = { database: 'blog', user: 'blog', password: 'secret' };
  const secret = updatedSecret(
    undefined,
    login,
    serviceAddress('db', true, 1),
    shardAnnotations(1),
  );
  checkShard(secret, 1);
  assert.throws(() => checkShard(secret, 0), /database-blog belongs to a database on shard 1/);
});

test('each account gets its own Secret, and a second user name that normalizes to the same Secret name is rejected', () => {
  const login = { key: 'account/On_Call', database: '', user: 'On_Call', password: 'secret' };
  const secret = updatedSecret(undefined, login, serviceAddress('db', true, 0));
  assert.equal(secret?.metadata.name, 'account-on-call');
  assert.deepEqual(credentialsIn(secret, login.key), login);
  assert.throws(() => credentialsIn(secret, 'account/on-call'), { code: 'SECRET_EXISTS' });
});
