import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { set, TestStack } from '../harness/test-stack.ts';
import { slowTest } from '../tiers.ts';

const CONNECTIONS = 2000;
const KILLS = 20;
/** How many of the pooled connections are in use at a time. */
const BUSY = 40;
const WAIT_MS = 600_000;
const STOP_RECEIVER = "STOP REPLICA IO_THREAD FOR CHANNEL ''";
const CONTENTS = 'SELECT COUNT(*), COUNT(DISTINCT n), SUM(n) FROM shop.written';

slowTest(
  'the GTID set stops growing while 2,000 connections write through 20 kills, and a restore has each write once',
  { timeout: 3_600_000 },
  async (t) => {
    const env = {
      HOLDFAST_DATABASE_ONLY: 'true',
      BACKUP_REPOSITORY: temporaryDirectory('holdfast-repository-'),
    };
    const stack = await TestStack.create({ env });
    t.after(stack.discard);
    await stack.start(...set('mysql.config.max_connections=2500'));
    await stack.output('database', 'create', 'shop');
    await stack.query('CREATE TABLE shop.written (id SERIAL PRIMARY KEY, n INT NOT NULL)');
    const login = await stack.loginOf('shop');
    const pool = [];
    while (pool.length < CONNECTIONS)
      pool.push(...(await Promise.all(Array.from({ length: BUSY }, () => stack.logIn(login)))));

    let written = 0;
    const stop = new AbortController();
    t.after(() => stop.abort());
    const writers = Promise.all(
      Array.from({ length: BUSY }, async () => {
        while (!stop.signal.aborted) {
          const connection = pool.shift();
          await connection.query(`INSERT INTO written (n) VALUES (${(written += 1)})`);
          pool.push(connection);
        }
      }),
    );
    const untilAllHaveWritten = async () => {
      const enough = written + CONNECTIONS + BUSY;
      await Promise.race([writers, waitFor('writes', () => written > enough, WAIT_MS)]);
    };

    let sources: readonly string[] = [];
    for (let kill = 1; kill <= KILLS; kill += 1) {
      await untilAllHaveWritten();
      const { operator } = await stack.healthy();
      // Leaves commits that no replica receives, so that the primary must be rewound.
      const replicas = operator.members.filter(({ role }) => role === 'replica');
      await Promise.all(replicas.map(({ name }) => stack.query(STOP_RECEIVER, name)));
      stack.signal(operator.primary, 'SIGKILL');
      await stack.until('a failover', (now) => (now.operator?.epoch ?? 0) > operator.epoch);
      await untilAllHaveWritten();
      await stack.healthy();
      const [executed] = await stack.query('SELECT @@global.gtid_executed');
      sources = [...parseGtidSet(executed).keys()];
      const uuids = new Set(sources.map((source) => source.slice(0, 36)));
      t.diagnostic(`kill ${kill}: ${sources.length} tags under ${uuids.size} server UUIDs`);
      // The supervisor delays restarting a member that fails again too soon.
      await sleep(3000);
    }
    stop.abort();
    await writers;
    const events = await stack.output('events', '--json');
    const rewinds = events.match(/"REWIND_STARTED"/g)?.length ?? 0;
    t.diagnostic(`${rewinds} rewinds, ${written} writes`);
    assert.ok(rewinds > 6, 'Some member must have returned to a server UUID, and written under it');
    assert.ok(sources.length < 3000, `${sources.length} tags`);
    const expected = [`${written} ${written} ${(written * (written + 1)) / 2}`];
    await stack.assertEverywhere(CONTENTS, expected);

    const now = new Date().toISOString();
    await stack.until(
      'the backup',
      ({ backup }) => typeof backup?.provenAt === 'string' && (backup.restorableUntil ?? '') > now,
    );
    await stack.stop();
    const copy = await TestStack.create({ env: { HOLDFAST_DATABASE_ONLY: 'true' } });
    t.after(copy.discard);
    await stdoutOf(startCli(['restore', '--of', stack.dataDir, '--data', copy.dataDir], env));
    await copy.start();
    assert.deepEqual(await copy.query(CONTENTS), expected);
  },
);
