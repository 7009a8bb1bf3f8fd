/* holdfast's own state: backups, event history, leases, guarantors and unfinished operations. */

import assert from 'node:assert/strict';
import type { RowDataPacket } from 'mysql2/promise';
import { LEASE_TABLE } from '../../common/names.ts';
import { startCli } from '../../drills/harness/cli.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { recordFile } from '../../platform/local/stack/file-store.ts';
import { untilState, value } from '../harness/replication.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { connect, query, type StoredData } from './installation.ts';
import { missingFields } from './release.ts';

/** The backup repository, which today's code lists and then continues. */
export const backupCatalog: StoredData = ({ released, today, archived }) => ({
  async whileStopped() {
    const list = ['backup', 'list', '--json'];
    assert.deepEqual(missingFields(await released(...list), await today(...list)), []);
  },
  async afterUpgrade() {
    await today('backup');
    await archived();
  },
});

/** Fields that a report has only while something is starting, slow or short of space. */
const MOMENTARY =
  /\.(?:problems\[\]|blockers\[\]|applying|usage|warning)\.|\.(?:isWarning|problem|decision\.remedy)$/;

/** The JSON reports that scripts read. Today's have every field of the release's. */
export const jsonReports: StoredData = ({ released, today }) => {
  let before: string;
  async function reportsOf(holdfast: typeof today): Promise<string> {
    await using app = await connect((await holdfast('database', 'url', 'shop')).trim());
    await app.query('SET @n = 1');
    const status = await holdfast('status', '--json');
    return `{"status": ${status}, "sessions": ${await holdfast('sessions', '--json')}}`;
  }
  return {
    afterBackup: async () => (before = await reportsOf(released)),
    async afterUpgrade() {
      const missing = missingFields(before, await reportsOf(today));
      assert.deepEqual(
        missing.filter((field) => !MOMENTARY.test(field)),
        [],
      );
    },
  };
};

const failoversIn = (json: string): readonly object[] =>
  (JSON.parse(json) as { readonly events: readonly object[] }).events.filter(
    (event) => 'failover' in event,
  );

/** The event history. Earlier steps must switch over, both before and after the upgrade. */
export const eventHistory: StoredData = ({ released, today }) => {
  let before: readonly object[];
  return {
    async whileStopped() {
      const history = await released('events', '--json');
      assert.deepEqual(JSON.parse(await today('events', '--json')), JSON.parse(history));
      before = failoversIn(history);
      assert.match(JSON.stringify(before), /switchover/i);
    },
    async afterUpgrade() {
      const failovers = failoversIn(await today('events', '--json'));
      assert.deepEqual(failovers.slice(0, before.length), before);
      assert.match(JSON.stringify(failovers.slice(before.length)), /switchover/i);
    },
  };
};

/** The gateways' leases, which today's gateways must take over instead of leasing other slots. */
export const gatewayLeases: StoredData = ({ data, released }) => {
  let uri: string;
  let holders: readonly unknown[] = [];
  /** Waits until only the two gateways' own slots are leased, and by new processes. */
  async function untilLeased(): Promise<void> {
    using root = await connectAsRoot(data, 'mysql-0');
    let leases: RowDataPacket[] = [];
    const areTaken = async (): Promise<boolean> => {
      // A gateway acquires its lease for its first client.
      await query(uri, 'SELECT 1');
      [leases] = await root.query<RowDataPacket[]>(
        `SELECT slot, process FROM ${LEASE_TABLE} ORDER BY slot`,
      );
      return (
        leases.map(({ slot }) => slot).join() === '0,1' &&
        leases.every(({ process }) => !holders.includes(process))
      );
    };
    await waitFor("the gateways' leases", areTaken, {
      everyMs: 200,
      why: () => JSON.stringify(leases),
    });
    holders = leases.map(({ process }) => process);
  }
  return {
    async afterBackup() {
      uri = (await released('database', 'url', 'shop')).trim();
      await untilLeased();
    },
    afterUpgrade: untilLeased,
  };
};

/**
 * With `mysql.durability: received`, the guarantor is the member that has a replica's unsynced
 * transactions on disk. A replica stores its name in SSL_CRL_PATH of the replication channel
 * `epoch`. An earlier step must switch over after the upgrade, so that the name changes.
 */
export const guarantors: StoredData = ({ data }) => {
  const read = async (member: string): Promise<string> => {
    using root = await connectAsRoot(data, member);
    return await value(
      root,
      `SELECT IF(@@read_only, SSL_CRL_PATH, ?)
        FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = 'epoch'`,
      [member],
    );
  };
  const nameThePrimary = async (): Promise<boolean> =>
    /^(mysql-\d),\1,\1$/.test(
      (await Promise.all(['mysql-0', 'mysql-1', 'mysql-2'].map(read))).join(),
    );
  const untilStored = () => waitFor('the guarantors', nameThePrimary, 60_000, 200);
  return { afterBackup: untilStored, afterUpgrade: untilStored };
};

const SOURCE = `CREATE DATABASE shop; CREATE TABLE shop.visit (id INT PRIMARY KEY, views INT);
  INSERT INTO shop.visit VALUES (1, 0);
  CREATE USER mover IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO mover WITH GRANT OPTION`;
const VISITS = 'SELECT GROUP_CONCAT(id ORDER BY id) AS ids FROM shop.visit';

/** A migration, and a maintenance operation that the release leaves unfinished. */
export const unfinishedMigration: StoredData = (installation) => {
  const { data, env, main, released, today, stop, resources } = installation;
  env['HOLDFAST_SOURCE_PASSWORD'] = 'secret';
  let source: Awaited<ReturnType<typeof startPlainServer>>;
  const outcome = async () => ((await recordFile(data).read()).value ?? assert.fail()).outcome;
  return {
    async afterBackup() {
      source = resources.use(await startPlainServer());
      await source.sql(SOURCE);
      await released('migrate', 'start', `mysql://mover@127.0.0.1:${source.port}/shop`);
    },
    commit: () => source.sql('UPDATE shop.visit SET views = views + 1'),
    // Stops the release while a table lock blocks `migrate verify`.
    async beforeStop() {
      using root = await source.connect();
      await root.query('LOCK TABLES shop.visit WRITE');
      const { child } = startCli(['--data', data, 'migrate', 'verify'], env, main);
      await untilState(root, 'Waiting for table metadata lock').finally(() =>
        child.kill('SIGKILL'),
      );
      await stop();
    },
    async whileStopped() {
      assert.equal(await outcome(), null);
      await source.sql('INSERT INTO shop.visit VALUES (2, 0)');
    },
    async afterUpgrade() {
      await waitFor('the verification', async () => (await outcome()) !== null, 120_000, 200);
      assert.match((await outcome())?.reason ?? '', /^All tables are equal/);
      await today('switchover');
      await today('migrate', 'cutover', '--yes');
      assert.equal(await today('mysql', '-u', 'root', '-Ne', VISITS), '1,2\n');
    },
    inRestoredData: async (restored) => assert.deepEqual(await restored(VISITS), [{ ids: '1' }]),
  };
};
