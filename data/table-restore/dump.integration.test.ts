import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { loadTimeZones } from '../../common/servers/mysql/time-zones/time-zones.ts';
import { argvOf, run } from '../../common/system/run.ts';
import { testPrograms } from '../../testing/harness/servers.ts';
import { skipWithout, startPlainServer } from '../../testing/harness/stock-server.ts';
import { MigrationSession } from '../migrate/session.ts';
import { dumpText } from './dump.ts';
import type { ExportRequest } from './request.ts';

const server = await startPlainServer();
after(server[Symbol.asyncDispose]);
await loadTimeZones({ member: { name: 'stock', ...server.login }, ...server.login });

/** Creates the table `t`, dumps it, and loads the dump in its place. @returns the warnings */
async function roundTrip(
  statements: string,
  globals: ExportRequest['globals'] = {},
): Promise<readonly string[]> {
  await server.sql(`DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; ${statements}`);
  const warnings: string[] = [];
  const progress = {
    busy: () => undefined,
    done: (_: string, text: string) => void warnings.push(text),
  };
  const request = {
    target: 'newest',
    cluster: undefined,
    database: 'd',
    table: 't',
    newTable: 't',
    isCopy: false,
    existing: [],
    globals,
  } as const;
  using reader = await MigrationSession.open(server.as('cluster'), AbortSignal.timeout(120_000));
  const dump = (await Array.fromAsync(dumpText(reader, request, progress))).join('');
  const file = join(server.directory, 'dump.sql');
  // An import also closes the table when the settings change.
  writeFileSync(
    file,
    `DROP DATABASE d;\n${dump.replaceAll('\nINSERT', '\nFLUSH TABLES;\nINSERT')}`,
    'latin1',
  );
  const { mysql } = await testPrograms();
  const options = [
    '--no-defaults',
    '--user=root',
    `--socket=${server.socketPath}`,
    '--binary-mode',
  ];
  await run(['sh', '-c', '"$@" < "$0"', file, ...argvOf(mysql, options)], { env: mysql.env });
  return warnings;
}

async function read(query: string, zone = '+00:00'): Promise<readonly string[]> {
  using root = await server.connect();
  await root.query(`USE d; SET time_zone = '${zone}'`);
  const [rows] = await root.query({ sql: query, rowsAsArray: true, dateStrings: true });
  return (rows as unknown[][]).map((row) => row.join(' ')).sort();
}

const writtenIn = (zone: string, ...rows: readonly string[]): string =>
  `SET time_zone = '${zone}'; INSERT INTO t (id, at) VALUES (${rows.join('), (')});`;

test('a stored column keeps the date of each writer, also under a unique key', async () => {
  const warnings =
    await roundTrip(`CREATE TABLE t (id INT, at TIMESTAMP NULL, booked_on DATE AS (DATE(at)) STORED UNIQUE);
    CREATE TRIGGER keep BEFORE DELETE ON t FOR EACH ROW SIGNAL SQLSTATE '45000';
    ${writtenIn('-05:00', '1, NULL', "2, '2026-01-01 21:30'")} ${writtenIn('+00:00', "3, '2026-01-02 12:00'")}
    ${writtenIn('+14:00', "4, '2026-01-03 01:00'")}`);
  assert.deepEqual(await read('SELECT * FROM t'), [
    '1  ',
    '2 2026-01-02 02:30:00 2026-01-01',
    '3 2026-01-02 12:00:00 2026-01-02',
    '4 2026-01-02 11:00:00 2026-01-03',
  ]);
  assert.deepEqual(
    await read(
      'SELECT trigger_name FROM information_schema.triggers WHERE trigger_schema = DATABASE()',
    ),
    ['keep'],
  );
  assert.deepEqual(warnings, []);
});

test('a row can need a named zone, or a zone, a mode and a locale at once', async () => {
  const warnings =
    await roundTrip(`CREATE TABLE t (id INT UNSIGNED, at TIMESTAMP, until TIMESTAMP, c CHAR(3) DEFAULT 'a',
      g VARCHAR(99) AS (CONCAT_WS(' ', TIME(at), TIME(until))) STORED, day VARCHAR(20) AS (DAYNAME(at)) STORED,
      padded VARCHAR(9) AS (CONCAT(c, '|')) STORED, less INT AS (id - 2) STORED);
    SET time_zone = 'Europe/Berlin'; INSERT INTO t (id, at, until) VALUES (2, '2026-01-01 10:00', '2026-07-01 10:00');
    FLUSH TABLES; SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH,NO_UNSIGNED_SUBTRACTION', lc_time_names = 'de_DE';
    ${writtenIn('-00:07', "1, '2026-02-01 23:58'")}`);
  assert.deepEqual(await read('SELECT g, day, padded, less FROM t'), [
    '10:00:00 10:00:00 Thursday a| 0',
    '23:58:00 Sonntag a  | -1',
  ]);
  assert.deepEqual(warnings, []);
});

test('indexes on virtual columns keep their entries, and rows pass their CHECK constraint', async () => {
  await roundTrip(`CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, UNIQUE KEY day ((DATE(at))));
    ${writtenIn('-05:00', "1, '2026-01-01 21:30'", "2, '2026-01-02 10:00'")}`);
  assert.deepEqual(
    await read("SELECT id FROM t FORCE INDEX (day) WHERE DATE(at) = DATE '2026-01-01'", '-05:00'),
    ['1'],
  );
  await roundTrip(`CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, h INT AS (HOUR(at)), KEY (h) INVISIBLE);
    ${writtenIn('-05:00', "1, '2026-01-01 21:30'")} ${writtenIn('+02:00', "2, '2026-01-01 08:00'")}`);
  await server.sql('ALTER TABLE d.t ALTER INDEX h VISIBLE');
  assert.deepEqual(await read('SELECT id, h FROM t FORCE INDEX (h)'), ['1 21', '2 8']);
  await roundTrip(
    `CREATE TABLE t (id INT, at TIMESTAMP, CHECK (HOUR(at) > 20)); ${writtenIn('-05:00', "1, '2026-01-01 21:30'")}`,
  );
  assert.deepEqual(await read('SELECT * FROM t'), ['1 2026-01-02 02:30:00']);
});

test('a stored value counts more than an index that was built in another zone', async () => {
  const rows = Array.from({ length: 2000 }, (_, id) => `${id}, '2026-01-01 21:30'`);
  await roundTrip(`CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, day DATE AS (DATE(at)) STORED);
    ${writtenIn('-05:00', ...rows)} SET time_zone = '+00:00'; ALTER TABLE t ADD KEY ((HOUR(at)))`);
  assert.deepEqual(await read('SELECT day, COUNT(*) FROM t GROUP BY day'), ['2026-01-01 2000']);
});

test('a column with the label ? can have a default that reads another column', async () => {
  await roundTrip(`CREATE TABLE t (n INT, f ENUM('y', '?') DEFAULT (IF(n, 'y', '?')));
    INSERT INTO t (n) VALUES (0)`);
  assert.deepEqual(await read('SELECT * FROM t'), ['0 ?']);
});

test('labels with an emoji and long FLOAT defaults stay exact', async () => {
  await roundTrip(`CREATE TABLE t (e ENUM('', '😀', '?') DEFAULT '😀', s SET('a', '😀'), f FLOAT DEFAULT 16777215);
    INSERT INTO t (s) VALUES ('a,😀')`);
  assert.deepEqual(await read('SELECT e, s, DEFAULT(f) * 1e0 FROM t'), ['😀 a,😀 16777215']);
});

test('an empty VECTOR stays empty', { skip: skipWithout('9.7') }, async () => {
  await roundTrip(
    'CREATE TABLE t (n INT); INSERT INTO t VALUES (1); ALTER TABLE t ADD v VECTOR(3) NOT NULL',
  );
  assert.deepEqual(await read('SELECT n, LENGTH(v) FROM t'), ['1 0']);
});

test('warns if the global settings of the destination compute other values', async () => {
  const warnings = await roundTrip(
    `CREATE TABLE t (n INT, third DECIMAL(30,20) AS (n / 3) STORED); INSERT INTO t (n) VALUES (0), (1), (2)`,
    { div_precision_increment: 20 },
  );
  assert.match(warnings.join('\n'), /^generated values change in up to 2 rows of t,.*$/);
  assert.deepEqual(await read('SELECT n FROM t'), ['0', '1', '2']);
});
