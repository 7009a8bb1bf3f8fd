import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { connectSql } from '../../../../drills/harness/sql.ts';
import { waitFor } from '../../../../drills/harness/wait.ts';
import type { PlainServer } from '../../../../testing/harness/stock-server.ts';
import { check } from '../../check/check.ts';
import type { Server } from '../../server.ts';
import { MigrationSession } from '../../session.ts';
import {
  beginAccess,
  closeSide,
  confirmHandover,
  endAccess,
  openSide,
  prepareHandover,
  syncAccounts,
  type Sides,
} from '../access.ts';

const SCHEMA = `CREATE DATABASE my_shop; CREATE TABLE my_shop.t (id INT PRIMARY KEY AUTO_INCREMENT, secret INT);
  CREATE DEFINER = app@localhost PROCEDURE my_shop.p() INSERT INTO t VALUES ();
  CREATE DEFINER = root@'%' VIEW my_shop.v AS SELECT id FROM my_shop.t;
  SET NAMES latin1, sql_mode = 'ANSI_QUOTES';
  CREATE DEFINER = root@localhost EVENT my_shop.daily ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DISABLE DO DO 1;
  CREATE DEFINER = app@localhost EVENT my_shop.idle ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1`;

const ACCOUNTS = `CREATE USER mover IDENTIFIED BY 'pw', app@localhost IDENTIFIED BY 'pw', app@'10.%' IDENTIFIED BY 'second',
    wide IDENTIFIED BY 'pw', \`o'dd\`\`é\` IDENTIFIED BY 'pw', unrelated IDENTIFIED BY 'pw', gone IDENTIFIED BY 'pw';
  CREATE USER clerk IDENTIFIED BY 'pw' WITH MAX_USER_CONNECTIONS 7 FAILED_LOGIN_ATTEMPTS 9 PASSWORD_LOCK_TIME UNBOUNDED;
  CREATE USER former IDENTIFIED BY 'pw', root@'%' IDENTIFIED BY 'pw' ACCOUNT LOCK; CREATE ROLE writer;
  GRANT ALL ON \`my\\_shop\`.* TO app@localhost, app@'10.%', former, gone; GRANT ALL ON *.* TO wide, root@'%';
  GRANT INSERT ON \`my%\`.* TO writer; GRANT writer TO clerk; SET DEFAULT ROLE writer TO clerk;
  GRANT SELECT (id) ON my_shop.t TO \`o'dd\`\`é\`; ALTER EVENT my_shop.daily ENABLE`;

const WRITE = 'INSERT INTO my_shop.t VALUES ()';
const LOCKED = { errno: 3118 };
/**
 * Matches any error of a killed session. Which one occurs depends on when the driver notices that
 * its socket is closed.
 */
const DISCONNECTED = /closed state|Connection lost|ECONNRESET|EPIPE/;

/** A server's application port, and a function that runs SQL on it as root. */
interface Side {
  readonly port: number;
  readonly sql: (statements: string) => Promise<unknown>;
}

interface Bed {
  readonly source: PlainServer;
  readonly cluster: Side & { readonly server: Server };
  readonly sides: Sides;
  readonly signal: AbortSignal;
}

const connect = ({ port }: Side, user: string, password = 'pw') =>
  connectSql({ host: '127.0.0.1', port, user, password, allowPublicKeyRetrieval: true });

async function run(side: Side, user: string, sql = WRITE, password = 'pw'): Promise<void> {
  using session = await connect(side, user, password);
  await session.query(sql);
}

const enabledOn = (side: Side) =>
  side.sql(`SELECT event_name AS name, definer AS definer, sql_mode AS mode
    FROM information_schema.events WHERE status = 'ENABLED'`);
const DAILY = [{ name: 'daily', definer: 'root@localhost', mode: 'ANSI_QUOTES' }];
const executed = (side: Side) => side.sql('SELECT @@global.gtid_executed');

async function handOver({ sides, signal }: Bed, origin: Server['kind']): Promise<void> {
  using fence = await MigrationSession.open(sides[origin], signal);
  await prepareHandover(sides, origin, signal);
  await fence.query('ALTER DATABASE my_shop READ ONLY = 1');
  await confirmHandover(sides, origin, signal);
  for (let twice = 0; twice < 2; twice += 1) {
    await openSide(sides, origin === 'source' ? 'cluster' : 'source', signal);
    await closeSide(sides, origin, signal);
  }
  await fence.query('ALTER DATABASE my_shop READ ONLY = 0');
}

const STEPS: Readonly<Record<string, (bed: Bed) => Promise<void>>> = {
  async 'the check prints the grants, and passes with them'({ source, sides, signal }) {
    const { grants, findings } = await check(sides, sides, signal);
    assert.match(findings[0]?.problem ?? '', /lacks privileges/);
    assert.doesNotMatch(grants.join(), /SUPER|RELOAD/);
    await source.sql(grants.join(''));
    const after = await check(sides, sides, signal);
    assert.deepEqual(
      after.findings.filter(({ severity }) => severity === 'error'),
      [],
    );
  },

  async 'no account can write to the copy'({ source, cluster, sides, signal }) {
    await cluster.sql(`CREATE USER boss IDENTIFIED BY 'pw'; GRANT SELECT, INSERT ON *.* TO boss;
      GRANT INSERT ON my_shop.* TO boss`);
    using early = await connect(cluster, 'boss');
    const before = await executed(source);
    await beginAccess(sides, signal);
    await cluster.sql(SCHEMA);
    await syncAccounts(sides, signal);
    assert.deepEqual(await executed(source), before);
    await assert.rejects(run(cluster, 'app'), LOCKED);
    await assert.rejects(run(cluster, 'boss'), { errno: 1142 });
    await assert.rejects(early.query(WRITE), DISCONNECTED);
  },

  async 'rejects a cutover while a writer on the source cannot be locked out'({
    source,
    sides,
    signal,
  }) {
    const prepare = () => prepareHandover(sides, 'source', signal);
    await source.sql('CREATE USER boss; GRANT SELECT ON my_shop.* TO boss');
    await assert.rejects(prepare(), /boss already exists on the cluster/);
    await syncAccounts(sides, signal);
    await source.sql('CREATE DEFINER = holdfast_operator PROCEDURE my_shop.q() DO 1');
    await assert.rejects(prepare(), /reserved on the cluster/);
    await source.sql('DROP PROCEDURE my_shop.q; DROP USER boss; CREATE DATABASE my_blog');
    await assert.rejects(prepare(), /`clerk`@`%`, but it also has privileges on my_blog/);
    await source.sql("DROP DATABASE my_blog; ALTER USER root@'%' ACCOUNT UNLOCK");
    await assert.rejects(prepare(), /could write to the old server as `root`@`%`/);
    using root = await source.connect();
    await root.query(`ALTER USER root@'%' ACCOUNT LOCK; USE my_shop; ${WRITE}`);
    await assert.rejects(prepare(), /A session uses the database my_shop as root/);
    await assert.rejects(closeSide(sides, 'source', signal), /as root/);
    await root.query('USE mysql');
    await assert.rejects(prepare(), /root has written/);
  },

  async 'an aborted cutover resumes the events'({ source, sides, signal }) {
    await prepareHandover(sides, 'source', signal);
    await prepareHandover(sides, 'source', signal);
    assert.deepEqual(await enabledOn(source), []);
    await source.sql('ALTER EVENT my_shop.idle ENABLE');
    await assert.rejects(confirmHandover(sides, 'source', signal), /`idle` was enabled during/);
    await source.sql('ALTER EVENT my_shop.idle DISABLE');
    await openSide(sides, 'source', signal);
    assert.deepEqual(await enabledOn(source), DAILY);
  },

  async 'a cutover locks applications out of the source'(bed) {
    const { source, cluster } = bed;
    await source.sql(`DROP USER gone; ALTER USER clerk IDENTIFIED BY 'new';
      CREATE EVENT my_shop.slow ON SCHEDULE AT NOW() ON COMPLETION PRESERVE DO DO SLEEP(600)`);
    const sleeping = () =>
      source.sql("SELECT 1 FROM information_schema.processlist WHERE state = 'User sleep'");
    await waitFor('the event to run', async () => (await sleeping()).length > 0);
    using early = await connect(source, 'wide');
    await handOver(bed, 'source');
    await assert.rejects(early.query(WRITE), DISCONNECTED);
    await assert.rejects(run(source, 'app'), LOCKED);
    await run(source, 'unrelated', 'DO 1');
    assert.deepEqual(
      [await sleeping(), await enabledOn(source), await enabledOn(cluster)],
      [[], [], DAILY],
    );
  },

  async 'applications keep their passwords and privileges, and gain none'({
    source,
    cluster,
    sides,
    signal,
  }) {
    const before = await executed(source);
    await syncAccounts(sides, signal);
    assert.deepEqual(await executed(source), before);
    await run(cluster, 'app', 'CALL my_shop.p()');
    await run(cluster, 'app', 'SELECT * FROM my_shop.v', 'second');
    await run(cluster, 'clerk', WRITE, 'new');
    await run(cluster, 'boss');
    await run(cluster, 'wide');
    await run(cluster, "o'dd`é", 'SELECT id FROM my_shop.t');
    await assert.rejects(run(cluster, "o'dd`é", 'SELECT secret FROM my_shop.t'), { errno: 1143 });
    await assert.rejects(run(cluster, 'wide', 'SET GLOBAL read_only = OFF'), { errno: 1227 });
    await assert.rejects(run(cluster, 'wide', 'SELECT 1 FROM mysql.user'), { errno: 1142 });
    await assert.rejects(run(cluster, 'former'), LOCKED);
    assert.deepEqual(
      await cluster.sql("SELECT user FROM mysql.user WHERE user IN ('gone', 'mover', 'unrelated')"),
      [],
    );
    assert.match(
      JSON.stringify(await cluster.sql('SHOW CREATE USER clerk')),
      /CONNECTIONS 7.*ATTEMPTS 9.*UNBOUNDED/,
    );
  },

  async 'a reader is locked on the source before it gains a write privilege'({
    source,
    cluster,
    sides,
    signal,
  }) {
    await run(source, "o'dd`é", 'DO 1');
    await cluster.sql("GRANT INSERT ON my_shop.t TO `o'dd``é`");
    await syncAccounts(sides, signal);
    await assert.rejects(run(source, "o'dd`é"), LOCKED);
  },

  async 'switching back copies account changes to the source'(bed) {
    const { source, cluster } = bed;
    const view = 'CREATE DEFINER = app VIEW my_shop.later AS SELECT id FROM my_shop.t';
    await cluster.sql(`ALTER USER app IDENTIFIED BY 'rotated'; ALTER USER wide ACCOUNT LOCK; ${view};
      CREATE USER late IDENTIFIED BY 'pw'; GRANT SELECT ON my_shop.* TO late; GRANT writer TO late;
      SET DEFAULT ROLE ALL TO late`);
    await source.sql(view);
    using early = await connect(cluster, 'late');
    await handOver(bed, 'cluster');
    await run(source, 'app', 'INSERT INTO my_shop.later VALUES (100)', 'rotated');
    await run(source, 'late');
    for (const user of ['former', 'wide']) await assert.rejects(run(source, user), LOCKED);
    await assert.rejects(early.query(WRITE), DISCONNECTED);
    await assert.rejects(run(cluster, 'boss'), { errno: 1142 });
    assert.deepEqual([await enabledOn(source), await enabledOn(cluster)], [DAILY, []]);
    await syncAccounts(bed.sides, bed.signal);
  },
};

/**
 * Migrates the accounts of `my_shop` to the cluster and back. The migration's login on the source
 * has only the grants that `migrate check` prints.
 */
export async function testRoundTrip(
  t: TestContext,
  source: PlainServer,
  cluster: Bed['cluster'],
  whileClosed?: () => Promise<void>,
): Promise<void> {
  const { signal } = t;
  const sides = {
    source: source.as('source', { user: 'mover', password: 'pw' }),
    cluster: cluster.server,
    databases: ['my_shop'],
    wayBack: true,
  };
  await source.sql(SCHEMA);
  await source.sql(ACCOUNTS);
  const users = () =>
    cluster.sql("SELECT user, host FROM mysql.user WHERE user <> 'boss' ORDER BY 1");
  const before = await users();
  for (const [name, step] of Object.entries(STEPS))
    await t.test(name, () => step({ source, cluster, sides, signal }));
  await whileClosed?.();
  await cluster.sql('DROP DATABASE my_shop');
  await endAccess(cluster.server, { dropAccounts: true }, signal);
  assert.deepEqual(await users(), before);
  assert.doesNotMatch(
    JSON.stringify(await cluster.sql('SHOW GRANTS FOR boss')),
    /REVOKE .*INSERT.* ON `my_shop`/,
  );
  await cluster.sql('DROP USER boss');
}
