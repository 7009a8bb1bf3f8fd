import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { runCli } from '../../drills/harness/cli.ts';
import type { SqlSession } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { TestStack } from '../harness/test-stack.ts';
import { queryRestored } from '../releases/release.ts';
import { READING_COMMANDS } from './commands.ts';
import { MEMBERS } from './members.ts';

/** The events with which the supervisor reports that a process has failed or missed a probe. */
const FAILED = /^PROCESS_(EXITED|UNRESPONSIVE|START_FAILED)$/;

const HUNG = `SELECT 1 FROM performance_schema.processlist
  WHERE state = 'Waiting for semi-sync ACK from replica'`;

/** Starts an aged stack, and tests its ordinary operations as subtests. */
export async function operate(t: TestContext, stack: TestStack): Promise<void> {
  await t.test('every process starts at its first attempt', async () => {
    await stack.start();
    const { events, operator } = await stack.healthy();
    assert.deepEqual(
      events.filter(({ code }) => FAILED.test(code ?? '')),
      [],
    );
    assert.ok(operator !== null && (operator.epoch ?? 0) > 400);
    for (const { executed } of operator.members)
      assert.ok(parseGtidSet(executed ?? '').size > 30_000);
    assert.ok((await stack.query('SHOW BINARY LOGS')).length > 2000);
  });

  const client = await stack.logIn(await stack.loginOf('shop'));

  await t.test('the gateway and the API accept writes, and the API reads them', async () => {
    await client.query('CREATE TABLE item (id INT PRIMARY KEY)');
    await client.query('INSERT INTO item VALUES (1)');
    const response = await fetch(`${stack.url}/api/property`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ address: '1 Old Street' }),
    });
    assert.equal(response.status, 201);
    const cookie = response.headers.getSetCookie().map((one) => one.split(';', 1)[0]);
    const list = await fetch(`${stack.url}/api/property`, {
      headers: { cookie: cookie.join(';') },
    });
    assert.match(await list.text(), /1 Old Street/);
  });

  await t.test('every command that only reads succeeds', async () => {
    for (const command of READING_COMMANDS) await stack.output(...command);
    const { events } = JSON.parse(await stack.output('events', '--json')) as {
      readonly events: readonly unknown[];
    };
    assert.ok(events.length >= 800);
  });

  await recover(t, stack, client);
}

async function recover(t: TestContext, stack: TestStack, client: SqlSession): Promise<void> {
  await t.test(
    'a transaction continues through a failover, and the old primary rejoins',
    async () => {
      const old = await stack.primary();
      await client.query('BEGIN');
      await client.query('INSERT INTO item VALUES (2)');
      stack.signal(old, 'SIGKILL');
      await client.query('COMMIT');
      await stack.until('another primary', ({ operator }) => (operator?.primary ?? old) !== old);
      await stack.healthy();
      await stack.assertEverywhere('SELECT id FROM shop.item ORDER BY id', ['1', '2']);
    },
  );

  await t.test('a primary with an unacknowledged commit is rewound', async () => {
    const old = await stack.primary();
    await stack.output('pause');
    for (const member of MEMBERS.filter((one) => one !== old))
      await stack.query('STOP REPLICA IO_THREAD', member);
    const inserted = client.query('INSERT INTO item VALUES (3)');
    await waitFor('the commit to hang', async () => (await stack.query(HUNG, old)).length > 0);
    stack.signal(old, 'SIGSTOP');
    await stack.output('resume');
    await inserted;
    stack.signal(old, 'SIGKILL');
    await stack.until('the rewind', ({ events }) =>
      events.some(({ text }) => text.includes('was rewound')),
    );
    await stack.healthy();
    await stack.assertEverywhere('SELECT id FROM shop.item ORDER BY id', ['1', '2', '3']);
  });

  await t.test('a restore has the rows of a new backup, and those written after it', async () => {
    await stack.output('backup');
    await client.query('INSERT INTO item VALUES (4)');
    const at = Date.now();
    await stack.until('the upload', ({ backup }) => Date.parse(backup?.restorableUntil ?? '') > at);
    await stack.stop();
    const restored = join(stack.dataDir, '..', 'restored');
    const restore = ['restore', '--data', restored, '--of', stack.dataDir];
    const { code, stderr } = await runCli(restore, stack.env);
    assert.equal(code, 0, stderr);
    const rows = await queryRestored(restored, 'SELECT id FROM shop.item ORDER BY id', t.signal);
    assert.deepEqual(rows, [{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4 }]);
  });
}
