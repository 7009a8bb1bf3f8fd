import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { driverOptions } from '../../common/mysql-client/connections/encryption.ts';
import { USERS } from '../../common/names.ts';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { copy } from '../../data/migrate/copy/copy.ts';
import { CURSOR } from '../../data/migrate/cursor.ts';
import { contentOf } from '../../data/migrate/ddl/testing/content.ts';
import { catchUp, followFromNow } from '../../data/migrate/ddl/testing/following.ts';
import { clusterServer } from '../../data/migrate/server.ts';
import { MigrationSession } from '../../data/migrate/session.ts';
import { MIGRATION } from '../../data/migrate/state.ts';
import { verify } from '../../data/migrate/verify/verify.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { Random } from '../../drills/random.ts';
import { primaryOf } from '../harness/cluster.ts';
import { GatewayBed } from '../harness/gateway.ts';
import { type PlainServer, skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { Client } from '../oracle/client/client.ts';
import { PASSWORD } from '../oracle/client/login.ts';
import { generateSchema } from '../oracle/generate/schema.ts';
import { generateScript } from '../oracle/generate/scripts.ts';
import { IDS, type Script } from '../oracle/script.ts';
import { select } from '../oracle/servers/databases.ts';
import { FIXED_SCRIPTS } from './oracle-scripts.ts';

const SEED = Number(process.env['SEED'] ?? 1);
const ROUNDS = 4;
const SCRIPTS_PER_ROUND = 20;

/**
 * Maps each script that must stop the migration to its expected error. After any other script, the
 * source and the cluster must have equal data.
 */
const STOPS: Readonly<Record<string, RegExp>> = {
  'follow a new AUTO_INCREMENT key': /ALTER TABLE t.*number the rows.*its own order/,
  'copy a latin1 name in a trigger': /Cannot copy the trigger `oracle_0`.`tr`.*Change or drop it/,
  'follow XA': /XA transaction has changed oracle_0\.t/,
  'follow MyISAM': /ALTER TABLE t.*only InnoDB/,
  'copy MyISAM': /Cannot copy the table `oracle_0`.`t`.*MyISAM is disabled/,
};

const bed = await GatewayBed.start();
after(() => bed.stop());
const { cluster, operator } = bed;
const primary = () => cluster.member(primaryOf(operator) ?? '');
const asOperator = clusterServer(async () => ({
  login: {
    user: USERS.operator,
    password: cluster.passwords.operator,
    ...driverOptions(undefined),
  },
  connect: (signal) => connect({ host: primary().host, port: primary().port, signal }),
}));

/** Runs a script. @returns the errors of its steps */
async function run(port: number, database: string, script: Script): Promise<readonly string[]> {
  // Create the schema with the application's account, which then is the DEFINER of the stored
  // programs, as in a real application.
  using owner = await connectSql({
    host: '127.0.0.1',
    port,
    ...driverOptions(undefined),
    user: 'oracle',
    password: PASSWORD,
    database,
    multipleStatements: true,
  });
  await owner.query([...script.schema, 'SET foreign_key_checks = 0', ...script.rows].join(';'));
  const client = await Client.connect({ port, user: 'oracle', database }, script.capabilities);
  const fields = [];
  for (const step of script.steps) fields.push(...(await client.run(step)));
  await client.end();
  return fields.filter(([kind]) => /error|closed/.test(kind)).map(([, text]) => text);
}

/**
 * Asserts that both the primary and a replica match the source. A matching replica proves that the
 * migrated changes were written correctly to the primary's binary log.
 */
async function assertEqual(source: PlainServer, databases: readonly string[]): Promise<void> {
  using origin = await source.connect();
  using first = await primary().connectAsRoot();
  using second = await (
    cluster.members.find((one) => one !== primary()) ?? assert.fail()
  ).connectAsRoot();
  const [[gtids] = []] = await select(first, 'SELECT @@gtid_executed');
  assert.deepEqual(await select(second, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 60)`), [
    [0],
  ]);
  for (const database of databases) {
    const expected = await contentOf(origin, database);
    for (const member of [first, second])
      assert.deepEqual(await contentOf(member, database), expected);
  }
}

/**
 * Migrates the scripts' databases twice: by replicating every change, then by copying the result.
 */
async function migrate(
  source: PlainServer,
  scripts: readonly Script[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const databases = scripts.map((_, index) => `oracle_${index}`);
  for (const name of databases)
    await source.sql(
      `DROP DATABASE IF EXISTS ${name}; CREATE DATABASE ${name}; GRANT ALL ON ${name}.* TO oracle`,
    );
  const destination = await applierOn(asOperator, databases, signal);
  const direction = { origin: source.as('source'), destination, databases };
  using session = await MigrationSession.open(destination, signal);
  await MIGRATION.reset(session, {
    id: 'oracle',
    source: '',
    phase: 'copying',
    databases,
    wayBack: false,
  });
  const ways = {
    follow: () => catchUp(direction, signal),
    async copy() {
      await CURSOR.reset(session, undefined);
      await copy(direction, { id: 'oracle', signal, onProgress() {} });
    },
  };
  await ways.copy();
  const errors = [];
  for (const [index, script] of scripts.entries())
    errors.push(...(await run(source.port, `oracle_${index}`, script)));
  for (const [way, transfer] of Object.entries(ways)) {
    const message = STOPS[`${way} ${scripts[0]?.name}`];
    if (message !== undefined) {
      await assert.rejects(transfer(), { name: 'Broken', message });
      continue;
    }
    await transfer();
    await assertEqual(source, databases);
    // The migration's own verification must also find no difference, because a falsely reported
    // difference would prevent a cutover.
    assert.deepEqual(
      (await verify({ ...direction, destination: asOperator }, { signal, report() {} }))
        .differences,
      [],
    );
  }
  return errors;
}

function generated(round: number): readonly Script[] {
  return Array.from({ length: SCRIPTS_PER_ROUND }, (_, index) => {
    const random = new Random(SEED, round * SCRIPTS_PER_ROUND + index);
    const schema = generateSchema(random, index % 4 !== 0);
    return generateScript(random, schema, {
      name: `${round}-${index}`,
      idBase: IDS.perRound,
      isReadOnly: false,
    });
  });
}

test(
  "reverse replication to a MySQL 8.0 source applies the writes made through the gateway, and skips holdfast's internal statements",
  { skip: skipWithout('8.0'), timeout: 600_000 },
  async ({ signal }) => {
    await using source = await startPlainServer({ series: '8.0' });
    await bed.startGateway(0);
    await bed.asRoot(`CREATE USER oracle IDENTIFIED BY '${PASSWORD}'`);
    const scripts = generated(2 * ROUNDS);
    for (const [index, script] of scripts.entries()) {
      await bed.asRoot(`CREATE DATABASE back_${index}; GRANT ALL ON back_${index}.* TO oracle`);
      await run(bed.port, `back_${index}`, script);
    }
    const databases = scripts.map((_, index) => `back_${index}`);
    using session = await MigrationSession.open(source.as('source'), signal);
    await CURSOR.reset(session, { position: { kind: 'gtid', executed: '' } });
    await catchUp({ origin: asOperator, destination: session.server, databases }, signal);
    await assertEqual(source, databases);
  },
);

for (const series of ['8.0', '9.7'] as const)
  test(
    `databases built by fixed and random SQL scripts on MySQL ${series} are migrated exactly, or the migration stops with the expected error`,
    { skip: skipWithout(series), timeout: 1_800_000 },
    async (parent) => {
      await using source = await startPlainServer({
        series,
        gtids: series === '9.7',
        options: ['--log-bin-trust-function-creators'],
      });
      await source.sql(`CREATE USER oracle IDENTIFIED BY '${PASSWORD}'`);
      for (const script of FIXED_SCRIPTS)
        await parent.test(script.name, async ({ signal }) => {
          assert.deepEqual(await migrate(source, [script], signal), []);
        });
      for (let round = 0; round < ROUNDS; round += 1)
        await parent.test(
          `the cluster equals the source after migrating randomly generated SQL scripts, round ${round + 1}`,
          async (t) => {
            const scripts = generated(series === '8.0' ? round : ROUNDS + round);
            const errors = await migrate(source, scripts, t.signal);
            const { length } = scripts.flatMap(({ steps }) => steps);
            t.diagnostic(
              `${scripts.length} scripts, ${length} commands, ${errors.length} SQL errors`,
            );
            assert.ok(errors.length < length / 4, errors.join('\n'));
          },
        );
    },
  );

test('a migration does not run a DDL statement twice if the primary fails after applying the statement but before the replication position is saved', async ({
  signal,
}) => {
  await using source = await startPlainServer();
  const databases = ['swap'];
  const direction = {
    origin: source.as('source'),
    destination: await applierOn(asOperator, databases, signal),
    databases,
  };
  await followFromNow(direction, signal);
  await source.sql(
    'CREATE DATABASE swap; USE swap; CREATE TABLE a SELECT 1 n; CREATE TABLE b SELECT 2 n',
  );
  await catchUp(direction, signal);

  using reader = await MigrationSession.open(direction.destination, signal);
  using cursorLock = await MigrationSession.open(direction.destination, signal);
  const untilRunning = (start: string) =>
    waitFor(start, async () =>
      (await reader.query('SHOW PROCESSLIST')).some((row) => row['Info']?.startsWith(start)),
    );
  await reader.query('LOCK TABLES swap.a READ');
  await source.sql('USE swap; RENAME TABLE a TO c, b TO a, c TO b');
  const interrupted = assert.rejects(catchUp(direction, signal), { name: 'Unavailable' });
  await untilRunning('RENAME');
  await cursorLock.query('LOCK TABLES holdfast_follow.applied READ');
  await reader.query('UNLOCK TABLES');
  await untilRunning('UPDATE holdfast_follow.applied');
  await bed.fail('SIGKILL');
  await interrupted;

  await bed.primary();
  await catchUp(direction, signal);
  await assertEqual(source, databases);
});
