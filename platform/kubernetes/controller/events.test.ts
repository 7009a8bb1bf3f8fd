import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Reporter } from './reporter.ts';
import { applied, pod } from './testing.ts';

const OPERATOR = { paused: false, primary: 'mysql-1', decision: { situation: 'healthy' } };
const NO_PRIMARY = { ...OPERATOR, primary: null, decision: { situation: 'no-primary' } };
const BACKUP = {
  problem: null,
  reachesMysql: true,
  gaps: [],
  provenAt: '2027-01-01T10:01:00.000Z',
  copiedAt: '2027-01-01T10:00:00.000Z',
  restorableFrom: '2027-01-01T10:00:00.000Z',
  restorableUntil: '2027-01-01T10:05:00.000Z',
};
const LIVE = { ...applied(), pods: [pod('gateway-0')] };

/** A reporter with the resource that it writes to. `report` returns what one pass has written. */
function reporting() {
  const resource = { metadata: { name: 'holdfast', namespace: 'shop', uid: 'u', generation: 1 } };
  let written;
  const kube = {
    namespace: 'shop',
    paths: { events: () => 'events' },
    async call({ verb, body }) {
      if (verb === 'update') resource.status = body.status;
      written.push(verb === 'update' ? 'status' : `${body.type} ${body.reason}: ${body.message}`);
    },
  };
  const reporter = new Reporter(kube, assert.fail);
  async function report({ obstacle, shards = [{}] } = {}) {
    written = [];
    const namespaces = ['shop', 'shop-shard-1'];
    const health = {
      shards: shards.map((shard, k) => ({
        namespace: namespaces[k],
        operator: OPERATOR,
        ...shard,
      })),
    };
    await reporter.report(resource, { live: LIVE, health, obstacle });
    return written;
  }
  return { resource, report };
}

test('a new installation causes no warning, and nothing is written at rest', async () => {
  const { report } = reporting();
  const obstacle = { kind: 'waiting', reason: 'RollingOut', message: 'not yet' };
  assert.deepEqual(await report({ obstacle, shards: [{ operator: null }] }), ['status']);
  assert.deepEqual(await report(), [
    'status',
    'Normal Ready: Generation 1 of the spec is rolled out',
    'Normal Available: MySQL accepts connections',
    'Normal Healthy: The operator reports no problem',
  ]);
  assert.deepEqual(await report(), []);
});

test('a failover names both primaries, even if a pass saw none', async () => {
  const { report } = reporting();
  await report();
  assert.deepEqual(await report({ shards: [{ operator: NO_PRIMARY }] }), [
    'status',
    'Normal NotReady: NoPrimary: There is no primary in shop',
    'Warning Unavailable: There is no primary in shop',
    'Warning Degraded: In shop, MySQL is no-primary',
  ]);
  const [, changed] = await report({ shards: [{ operator: { ...OPERATOR, primary: 'mysql-2' } }] });
  assert.match(changed, /^Normal PrimaryChanged: The primary has changed from mysql-1 to mysql-2/);
});

test('a changed primary of a further shard is an event, although the status stays', async () => {
  const { report } = reporting();
  await report({ shards: [{}, {}] });
  assert.deepEqual(
    await report({ shards: [{}, { operator: { ...OPERATOR, primary: 'mysql-0' } }] }),
    [
      'Normal PrimaryChanged: The primary has changed from mysql-1 to mysql-0. For the cause, run kubectl holdfast -n shop-shard-1 events',
    ],
  );
});

test('each refused generation is one warning', async () => {
  const { resource, report } = reporting();
  await report();
  const obstacle = { kind: 'refused', reason: 'ForbiddenChange', message: 'one\ntwo' };
  const refusal = ['status', 'Warning ChangeRefused: ForbiddenChange: one; two'];
  assert.deepEqual(await report({ obstacle }), refusal);
  assert.deepEqual(await report({ obstacle }), []);
  resource.metadata.generation = 2;
  assert.deepEqual(await report({ obstacle }), refusal);
});

test('a longer restorable range is written once a minute, and a shorter one at once', async (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const { resource, report } = reporting();
  const until = (time) => ({
    shards: [{ backup: { ...BACKUP, restorableUntil: `2027-01-01T${time}:00.000Z` } }],
  });
  assert.deepEqual(await report(until('10:05')), [
    'status',
    'Normal BackupVerified: The full backup of 2027-01-01T10:00:00.000Z is verified',
  ]);
  now = 59_000;
  assert.deepEqual(await report(until('10:06')), []);
  now = 60_000;
  assert.deepEqual(await report(until('10:06')), ['status']);
  assert.deepEqual(await report(until('10:04')), ['status']);
  assert.equal(resource.status.restorable.until, '2027-01-01T10:04:00.000Z');
});

test('the restorable range is the part that all shards have', async () => {
  const { resource, report } = reporting();
  const rangeWith = async (backup) => {
    await report({ shards: [{ backup: BACKUP }, { backup }] });
    return resource.status.restorable;
  };
  const later = (from) => ({
    ...BACKUP,
    restorableFrom: from,
    restorableUntil: '2027-01-01T10:09:00.000Z',
  });
  assert.deepEqual(await rangeWith(later('2027-01-01T10:02:00.000Z')), {
    from: '2027-01-01T10:02:00.000Z',
    until: '2027-01-01T10:05:00.000Z',
  });
  assert.equal(await rangeWith(later('2027-01-01T10:06:00.000Z')), undefined);
  assert.equal(await rangeWith(later(null)), undefined);
  assert.equal(await rangeWith(null), undefined);
});
