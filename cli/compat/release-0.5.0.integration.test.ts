import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { LEASE_TABLE } from '../../common/names.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { value } from '../../testing/harness/replication.ts';
import {
  checkOut,
  missingFields,
  openWorkspace,
  query,
  queryRestored,
  requiring,
  succeed,
} from '../../testing/releases/release.ts';

const COMMIT = 'ba9cf0ad';

const SETTINGS = `platforms: [local]
databases: { shop: { user: writer } }
mysql: { config: { div_precision_increment: 6 } }
`;
/** With the default `div_precision_increment`, which no binary log overrides, every row fails. */
const TABLE = `CREATE TABLE part (n INT PRIMARY KEY,
  third VARCHAR(20) AS (CONCAT(n / 3)) STORED, CHECK (LENGTH(third) = 8))`;
const THIRDS = 'SELECT GROUP_CONCAT(third ORDER BY n) AS thirds FROM shop.part';

const eventsIn = (json: string): readonly object[] =>
  (JSON.parse(json) as { readonly events: readonly object[] }).events;

/** Waits until only the two gateways' own slots are leased, and returns the holders' process IDs. */
async function leaseHolders(
  data: string,
  uri: string,
  former: readonly unknown[] = [],
): Promise<readonly unknown[]> {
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
      leases.every(({ process }) => !former.includes(process))
    );
  };
  await waitFor("the gateways' leases", areTaken, {
    everyMs: 200,
    why: () => JSON.stringify(leases),
  });
  return leases.map(({ process }) => process);
}

test(
  'works with the data, gateway leases, event history and backups of 0.5.0',
  requiring(COMMIT),
  async (t) => {
    const main = join(await checkOut(COMMIT), 'cli/main.ts');
    const { directory, env, start, stop, healthy, archived } = await openWorkspace(t);
    const data = join(directory, 'data');
    Object.assign(env, {
      BACKUP_REPOSITORY: join(directory, 'backups'),
      BACKUP_UPLOAD_SECONDS: '1',
      HOLDFAST_DATABASE_ONLY: 'true',
      INIT_CWD: directory,
    });
    writeFileSync(join(directory, 'holdfast.yaml'), SETTINGS);
    const holdfast = async (command: string, cli?: string): Promise<string> =>
      (await succeed([...command.split(' '), '--data', data], env, cli)).stdout;

    await start(data, main);
    await healthy();
    const uri = (await holdfast('database url shop', main)).trim();
    /** Writes after a switchover on an open connection, and returns the commands' JSON reports. */
    async function switchOverAndInsert(n: number, cli?: string): Promise<string> {
      await using app = await createConnection({ uri, allowPublicKeyRetrieval: true });
      await app.query('SET @n = ?', [n]);
      const [status, sessions] = await Promise.all([
        holdfast('status --json', cli),
        holdfast('sessions --json', cli),
      ]);
      await holdfast('switchover', cli);
      await app.query('INSERT INTO part (n) VALUES (@n)');
      assert.equal(await value(app, 'SELECT COUNT(*) FROM part'), n);
      return `{"status": ${status}, "sessions": ${sessions}}`;
    }
    // The table follows the full backup, so a restore must replay it from the binary log.
    await holdfast('backup', main);
    await query(uri, TABLE);
    const oldHolders = await leaseHolders(data, uri);
    const oldReports = await switchOverAndInsert(1, main);
    await archived(() => query(uri, 'DROP TABLE IF EXISTS absent'));
    await stop();

    const oldHistory = await holdfast('events --json', main);
    assert.deepEqual(JSON.parse(await holdfast('events --json')), JSON.parse(oldHistory));
    const oldFailovers = eventsIn(oldHistory).filter((event) => 'failover' in event);
    assert.match(JSON.stringify(oldFailovers), /switchover/i);

    // Without holdfast.yaml, only the repository knows the server variables.
    const elsewhere = temporaryDirectory('holdfast-release-');
    const restored = join(elsewhere, 'restored');
    await succeed(['restore', '--data', restored, '--of', data], { ...env, INIT_CWD: elsewhere });
    assert.deepEqual(await queryRestored(restored, THIRDS, t.signal), [{ thirds: '0.333333' }]);

    await start(data);
    await healthy();
    await leaseHolders(data, uri, oldHolders);
    await holdfast('backup');
    await archived(() => query(uri, 'DROP TABLE IF EXISTS absent'));
    const missing = missingFields(oldReports, await switchOverAndInsert(2));
    // This list has items only while a process is starting or slow.
    assert.deepEqual(
      missing.filter((field) => !field.startsWith('status.problems[].')),
      [],
    );
    assert.equal(await query(uri, THIRDS), '0.333333,0.666667');
    const failovers = eventsIn(await holdfast('events --json')).filter(
      (event) => 'failover' in event,
    );
    assert.deepEqual(failovers.slice(0, oldFailovers.length), oldFailovers);
    assert.match(JSON.stringify(failovers.slice(oldFailovers.length)), /switchover/i);
  },
);
