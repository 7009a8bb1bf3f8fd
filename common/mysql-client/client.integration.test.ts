import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { promote } from '../../testing/harness/promote.ts';
import { openReplication, value } from '../../testing/harness/replication.ts';
import { type TestMember, startMembers } from '../../testing/harness/servers.ts';
import { USERS } from '../names.ts';
import {
  type Changed,
  type Client,
  type ClientOptions,
  type DriverError,
  KeyReused,
  type WriteOptions,
  type Written,
} from './index.ts';
import { SILENT } from './log.ts';
import { applyMigrations, clientOf } from './testing/client.ts';
import { purgeKeys } from './writes/once.ts';

const LIMIT = { timeout: 60_000 };
const TABLES = [
  `CREATE TABLE IF NOT EXISTS booking (
    id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, guest VARCHAR(100) NOT NULL,
    day DATE NULL UNIQUE)`,
  'CREATE TABLE IF NOT EXISTS stock (id INT NOT NULL PRIMARY KEY, pieces INT NOT NULL)',
  'REPLACE INTO stock VALUES (1, 100), (2, 0), (3, 1)',
];
const BOOK = 'INSERT INTO booking (guest) VALUES (?)';
const cluster = await startMembers({ count: 3 });
const members = cluster.members as readonly [TestMember, TestMember, TestMember];
const sent: number[] = [];

const open = (options: Pick<ClientOptions, 'deadlineMs' | 'log'> = {}): Client =>
  clientOf(members, { poolSize: 20, events: { sent: (writes) => sent.push(writes) }, ...options });

await openReplication(members);
const db = open();
const other = open();
await applyMigrations(db, { name: 'test-1', statements: TABLES });
let primary: Connection = await members[0].connect('operator', { database: 'holdfast' });
after(async () => {
  primary.destroy();
  await Promise.all([db, other].map((client) => client.close()));
  await cluster.stop();
});

const guests = (guest: string): Promise<number> =>
  value<number>(primary, 'SELECT COUNT(*) FROM booking WHERE guest = ?', [guest]);
const pieces = (): Promise<number> =>
  value<number>(primary, 'SELECT pieces FROM stock WHERE id = 1');
const onReplicas = async (change: 'freeze' | 'thaw'): Promise<void> => {
  await Promise.all(members.slice(1).map((member) => member[change]()));
};

test('a write is applied once per idempotency key, even across clients', LIMIT, async () => {
  const write = (client: Client): Promise<Written<Changed>> =>
    client.write(BOOK, ['Ada'], { once: 'ada' });
  const first = await write(db);
  const again = await write(other);
  assert.equal(first.result.affectedRows, 1);
  assert.deepEqual([first.isReplay, again.isReplay], [false, true]);
  assert.deepEqual(again.result, first.result);
  assert.ok(again.position.n > first.position.n, 'the repetition has committed something, too');
  assert.equal(await guests('Ada'), 1);
  const sql = 'SELECT guest FROM booking WHERE id = ?';
  assert.deepEqual(await other.read(sql, [first.result.insertId]), [{ guest: 'Ada' }]);
  await assert.rejects(db.write(BOOK, ['Eve'], { once: 'ada' }), KeyReused);
  assert.equal(await guests('Eve'), 0);
});

test(
  'a write sent with two idempotency keys is not applied again when a retry has only one of the keys',
  LIMIT,
  async () => {
    const methods: readonly ((guest: string, keys: WriteOptions) => Promise<Written<unknown>>)[] = [
      (guest, keys) => db.write(BOOK, [guest], keys),
      (guest, keys) => db.insert('booking', { guest }, keys),
      (guest, keys) => db.transaction((tx) => tx.query(BOOK, [guest]).then(() => guest), keys),
    ];
    for (const [index, write] of methods.entries()) {
      for (const order of ['both first', 'once first', 'alias first'] as const) {
        const guest = `${index} ${order}`;
        const once = `${guest} a`;
        const alias = `${guest} b`;
        const [first = {}, ...retries] = {
          'both first': [{ once, alias }, { once, alias }, { once }, { once: alias }],
          'once first': [{ once }, { once, alias }],
          'alias first': [{ once: alias }, { once, alias }],
        }[order];
        const { result } = await write(guest, first);
        for (const keys of retries) {
          const again = await write(guest, keys);
          assert.deepEqual([again.isReplay, again.result], [true, result], guest);
        }
        assert.equal(await guests(guest), 1, guest);
      }
    }
  },
);

const TAKE = `UPDATE stock SET pieces = pieces - ? WHERE id = ? AND pieces >= ?;
  SET @taken = ROW_COUNT(); SELECT pieces INTO @left FROM stock WHERE id = ? -- what is left`;

test(
  'a retry that runs concurrently with the original transaction gets the same result',
  LIMIT,
  async () => {
    const takeLast = (client: Client): Promise<Written<string>> =>
      client.transaction(
        async (tx) => {
          const [stock] = await tx.query('SELECT pieces FROM stock WHERE id = 3 FOR UPDATE');
          if (stock?.['pieces'] === 0) throw new Error('sold out');
          await tx.query('UPDATE stock SET pieces = 0 WHERE id = 3');
          return 'yours';
        },
        { once: 'the last piece' },
      );
    const both = await Promise.all([takeLast(db), takeLast(other)]);
    assert.deepEqual(
      both.map(({ result }) => result),
      ['yours', 'yours'],
    );
  },
);

test(
  'a multi-statement write is one transaction, and returns the `returning` expressions',
  LIMIT,
  async () => {
    const take = async (id: number): Promise<unknown> =>
      (await db.write(TAKE, [10, id, 10, id], { returning: { left: '@left', taken: '@taken' } }))
        .result;
    assert.deepEqual(await take(1), { left: 90, taken: 1 });
    assert.deepEqual(await take(2), { left: 0, taken: 0 });
  },
);

test(
  'a write that MySQL refuses changes nothing, and its idempotency key can be used again',
  LIMIT,
  async () => {
    await db.insert('booking', { guest: 'first', day: '2027-01-01' });
    const book = (day: string): Promise<Written<object>> =>
      db.insert('booking', { guest: 'late', day }, { once: 'late' });
    await assert.rejects(book('2027-01-01'), { errno: 1062 });
    await assert.rejects(db.write('INSERT INTO booking (guest) VALUES (NULL)'), { errno: 1048 });
    await assert.rejects(db.write('INSERT INTO'), { errno: 1064 });
    await assert.rejects(db.read('SELECT FROM booking'), { errno: 1064 });
    const { result } = await book('2027-01-02');
    assert.deepEqual((await book('2027-01-02')).result, result, 'though its own row is in the way');
    assert.equal(await guests('late'), 1);
  },
);

test(
  'a write accepts surplus parameter values, and stores integers above 2^53 exactly',
  LIMIT,
  async () => {
    for (const guest of ['one', 'two']) await db.write(BOOK, [guest, 'not used']);
    assert.deepEqual([await guests('one'), await guests('two')], [1, 1]);
    await db.write(BOOK, [2n ** 60n]);
    await db.insert('booking', { guest: 2n ** 61n });
    const numbers = ['1152921504606846976', '2305843009213693952'];
    assert.deepEqual(await Promise.all(numbers.map(guests)), [1, 1]);
  },
);

type ShardClient = { readonly id: number; readonly guest: string };

test('concurrent inserts share transactions, and each returns its own row', LIMIT, async () => {
  const insert = async (index: number): Promise<ShardClient> => {
    const options = { once: `many ${index}`, returning: { id: 'id', guest: 'guest' } };
    const client = index % 2 === 0 ? db : other;
    return (await client.insert<ShardClient>('booking', { guest: `guest ${index}` }, options))
      .result;
  };
  sent.length = 0;
  const rows = await Promise.all(Array.from({ length: 300 }, (_, index) => insert(index)));
  assert.ok(sent.length < 30, `${sent.length} transactions`);
  assert.deepEqual(
    rows.map(({ guest }) => guest),
    rows.map((_, index) => `guest ${index}`),
  );
  const sql = 'SELECT guest FROM booking WHERE id = ?';
  for (const { id, guest } of rows.slice(0, 20))
    assert.equal(await value(primary, sql, [id]), guest);
  const mixed = await Promise.all(Array.from({ length: 100 }, (_, index) => insert(index + 250)));
  assert.deepEqual(mixed.slice(0, 50), rows.slice(250), 'repetitions');
  const all = "SELECT COUNT(*) FROM booking WHERE guest LIKE 'guest %'";
  assert.equal(await value(primary, all), 350);
});

test(
  'when retries of committed inserts arrive together with new inserts, no batch fails and each insert is sent once',
  LIMIT,
  async () => {
    const insert = (length: number, isRetry: boolean) =>
      Promise.all(
        Array.from({ length }, (_, index) =>
          db.insert('booking', { guest: 'retried' }, { once: `retried ${index}`, isRetry }),
        ),
      );
    await insert(10, false);
    sent.length = 0;
    const written = await insert(60, true);
    assert.equal(written.filter(({ isReplay }) => isReplay).length, 10);
    assert.equal(
      sent.reduce((sum, writes) => sum + writes),
      60,
      'each was sent once',
    );
    assert.equal(await guests('retried'), 60);
  },
);

test('a refused row does not fail the other inserts in its batch', LIMIT, async () => {
  await db.insert('booking', { guest: 'taken', day: '2029-01-01' });
  const dayOf = (index: number): string | null => (index === 20 ? '2029-01-01' : null);
  const calls = await Promise.allSettled(
    Array.from({ length: 30 }, (_, index) =>
      db.insert('booking', { guest: 'neighbour', day: dayOf(index) }),
    ),
  );
  const refused = calls.filter((call) => call.status === 'rejected');
  assert.deepEqual(
    refused.map(({ reason }) => (reason as DriverError).errno),
    [1062],
  );
  assert.equal(await guests('neighbour'), 29);
});

test('a transaction is atomic and is applied once per idempotency key', LIMIT, async () => {
  const before = await pieces();
  let runs = 0;
  const order = async (client: Client): Promise<unknown> => {
    const done = await client.transaction(
      async (tx) => {
        runs += 1;
        const [stock] = await tx.query('SELECT pieces FROM stock WHERE id = 1 FOR UPDATE');
        const left = Number(stock?.['pieces']) - 1;
        await tx.query('UPDATE stock SET pieces = ? WHERE id = 1', [left]);
        return { left };
      },
      { once: 'order' },
    );
    return done.result;
  };
  assert.deepEqual(await order(db), { left: before - 1 });
  assert.deepEqual(await order(other), { left: before - 1 });
  assert.equal(runs, 1);
  const soldOut = db.transaction(async (tx) => {
    await tx.query('UPDATE stock SET pieces = 0');
    throw new Error('sold out');
  });
  await assert.rejects(soldOut, /sold out/);
  assert.equal(await pieces(), before - 1);
});

test('purges expired idempotency keys and keeps recent ones', LIMIT, async () => {
  const count = (): Promise<number> => value(primary, 'SELECT COUNT(*) FROM idempotency_key');
  const young = await count();
  const old = Array.from({ length: 1200 }, (_, index) => [
    Buffer.alloc(32, `old ${index}`),
    Buffer.alloc(32),
    'null',
    '2001-01-01 00:00:00',
  ]);
  const sql = 'INSERT INTO idempotency_key (key_hash, body_hash, result, created_at) VALUES ?';
  await primary.query(sql, [old]);
  const over = new AbortController();
  const purges = [db, other].map(({ topology }) =>
    purgeKeys({ topology, keepHours: 24, log: SILENT, signal: over.signal }),
  );
  await waitFor('the old keys to go', async () => (await count()) === young);
  over.abort();
  await Promise.all(purges);
});

test('retries a transaction that a deadlock rolled back', LIMIT, async () => {
  const before = await pieces();
  const move = (from: number, to: number): Promise<unknown> =>
    db.transaction(async (tx) => {
      await tx.query('UPDATE stock SET pieces = pieces - 1 WHERE id = ?', [from]);
      await sleep(50);
      // Swallow the deadlock error on purpose. The client must still not commit half of the
      // transaction.
      const second = tx.query('UPDATE stock SET pieces = pieces + 1 WHERE id = ?', [to]);
      await second.catch(() => undefined);
    });
  await Promise.all([move(1, 2), move(2, 1)]);
  assert.equal(await pieces(), before);
  assert.equal(
    await value(primary, 'SELECT SUM(pieces) FROM stock WHERE id IN (1, 2)'),
    String(before),
  );
});

test('a client that freezes in a transaction loses its locks', LIMIT, async (t) => {
  const before = await pieces();
  const program = join(import.meta.dirname, 'testing/frozen.ts');
  const argv = [program, String(members[0].port), cluster.passwords.service];
  const client = spawn(process.execPath, argv, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => client.kill('SIGKILL'));
  await once(client.stdout, 'data');
  client.kill('SIGSTOP');
  await db.write('UPDATE stock SET pieces = pieces - 10 WHERE id = 1');
  assert.equal(await pieces(), before - 10);
});

test(
  'while no replica can acknowledge commits, a write times out instead of returning a result or an SQL error',
  LIMIT,
  async (t) => {
    const known = { guest: 'known', day: '2028-01-01' };
    await db.insert('booking', known, { once: 'known' });
    await onReplicas('freeze');
    t.after(() => onReplicas('thaw'));
    const signal = AbortSignal.timeout(1500);
    const calls = await Promise.allSettled([
      db.insert('booking', known, { once: 'known', signal }),
      db.insert('booking', { ...known, guest: 'other' }, { signal }),
      db.write('UPDATE booking SET guest = guest', [], { signal }),
      db.transaction(() => Promise.reject(new Error('sold out')), { signal }),
    ]);
    for (const call of calls)
      assert.equal(call.status === 'rejected' && (call.reason as Error).name, 'TimeoutError');
  },
);

test(
  'aborting a write in flight keeps its connection open, and an aborted queued write is never sent',
  LIMIT,
  async (t) => {
    const client = clientOf(members, { poolSize: 1 });
    t.after(() => client.close());
    const connection = async () =>
      (await client.write(BOOK, ['probe'], { returning: { id: 'CONNECTION_ID()' } })).result;
    const first = await connection();
    await primary.query("DO GET_LOCK('gate', 0)");
    const caller = new AbortController();
    const blocked = "INSERT INTO booking (guest) VALUES (GET_LOCK('gate', 30))";
    const calls = [client.write(blocked, [], caller), client.write(BOOK, ['queued'], caller)];
    const waiting = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'";
    await waitFor('the blocked write', async () => (await value(primary, waiting)) === 1);
    caller.abort(new Error('gone'));
    await Promise.all(calls.map((call) => assert.rejects(call, /gone/)));
    await primary.query("DO RELEASE_LOCK('gate')");
    assert.deepEqual([await connection(), await guests('queued')], [first, 0]);
  },
);

test(
  'a read or write that is retried until it times out reports the SQL error that caused the retries',
  LIMIT,
  async () => {
    const warnings: string[] = [];
    const log = { ...SILENT, warn: (_fields: object, text: string) => void warnings.push(text) };
    const client = open({ deadlineMs: 1000, log });
    const whyNot = async (call: Promise<unknown>): Promise<string> =>
      inspect(await call.catch((error: unknown) => error), { depth: 5 });
    assert.match(
      await whyNot(client.read('SELECT 1 FROM bok')),
      /^Unavailable.*'holdfast.bok' doesn/s,
    );
    assert.match(await whyNot(client.insert('bok', {})), /^Unconfirmed.*'holdfast.bok' doesn/s);
    assert.equal(
      warnings.filter((text) => /^Table 'holdfast.bok' doesn't exist/.test(text)).length,
      2,
    );
    await client.close();
  },
);

const KINDS: readonly ((guest: string, client: Client) => Promise<unknown>)[] = [
  (guest, client) => client.insert('booking', { guest }, { once: guest }),
  (guest, client) => client.write(BOOK, [guest]),
  (guest, client) => client.transaction((tx) => tx.query(BOOK, [guest])),
];

test(
  'an idle client stops polling the replicas, and its next read avoids one that has stopped',
  LIMIT,
  async () => {
    using replica = await members[1].connect('operator');
    await waitFor('both replicas', () => db.topology.replicas().length === 2);
    const silence = `SELECT MIN(time) FROM performance_schema.processlist
      WHERE user = '${USERS.service}' AND db IS NULL`;
    await waitFor('the polls to stop', async () => (await value<number>(replica, silence)) >= 2);
    await replica.query("STOP REPLICA IO_THREAD FOR CHANNEL ''");
    try {
      // Two reads, because the replicas take turns.
      const ports = await Promise.all([1, 2].map(() => db.read('SELECT @@port AS port')));
      for (const [row] of ports) assert.notEqual(row?.['port'], members[1].port);
    } finally {
      await replica.query("START REPLICA IO_THREAD FOR CHANNEL ''");
    }
  },
);

test('a client that writes keeps a connection for writes open on a replica', LIMIT, async (t) => {
  using replica = await members[2].connect('operator');
  const writer = open();
  t.after(() => writer.close());
  const spares = `SELECT COUNT(*) FROM performance_schema.processlist
    WHERE id > CONNECTION_ID() AND user = '${USERS.service}' AND db IS NOT NULL`;
  await waitFor('the connection', async () => {
    await writer.write(BOOK, ['spare']);
    return (await value<number>(replica, spares)) === 1;
  });
});

test('applies each write exactly once when the primary is killed under load', LIMIT, async () => {
  const [old, candidate, third] = members;
  const over = new AbortController();
  const done: string[] = [];
  const callers = Array.from({ length: 48 }, async (_, caller) => {
    const client = caller % 2 === 0 ? db : other;
    for (let turn = 0; !over.signal.aborted; turn += 1) {
      const guest = `load ${caller} ${turn}`;
      await KINDS[caller % 3]?.(guest, client);
      done.push(guest);
      if (caller % 8 !== 0) continue;
      const own = await client.read('SELECT id FROM booking WHERE guest = ?', [guest]);
      assert.equal(own.length, 1, 'a client sees its own writes, also on another member');
    }
  });
  const more = async (): Promise<void> => {
    const before = done.length;
    await waitFor('some writes', () => done.length > before + 150);
  };
  await more();
  // Stop the future primary's receiver, so that only the third member acknowledges the last commits
  // before the kill.
  using successor = await candidate.connect('operator');
  await successor.query("STOP REPLICA IO_THREAD FOR CHANNEL ''");
  await more();
  await old.kill('SIGKILL');
  await promote(candidate, [third], 2);
  await more();
  over.abort();
  await Promise.all(callers);
  primary.destroy();
  primary = await candidate.connect('operator', { database: 'holdfast' });
  const sql = "SELECT guest FROM booking WHERE guest LIKE 'load %'";
  const [rows] = await primary.query<RowDataPacket[]>(sql);
  assert.deepEqual(rows.map(({ guest }) => String(guest)).toSorted(), done.toSorted());
});
