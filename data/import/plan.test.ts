import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { DumpFile } from './dump/file.ts';
import { Splitter } from './dump/split.ts';
import { check, type Plan } from './plan.ts';

const directory = temporaryDirectory('holdfast-plan-');

const PATH = join(directory, 'dump.sql');
const BLOG = readFileSync(join(import.meta.dirname, 'testing/phpmyadmin.sql'), 'utf8');
const TABLE = 'CREATE TABLE t (id INT PRIMARY KEY);\n';

async function planOf(content: string | Buffer, database?: string): Promise<Plan> {
  writeFileSync(PATH, content);
  await using file = await DumpFile.open(PATH);
  return await check(file, { database, onProgress() {} });
}

const contents = (plan: Plan): readonly string[] =>
  [...plan.databases.values()].flatMap(({ target, tables, objects }) => [
    target,
    ...tables.keys(),
    ...objects.keys(),
  ]);

test('reads a dump regardless of encoding, line endings and gzip compression', async () => {
  const ascii = BLOG.replace('ë', 'e');
  const utf16 = Buffer.from(`\ufeff${ascii.replaceAll('\n', '\r\n')}`, 'utf16le');
  const warning = 'mysqldump: [Warning] Using a password on the command line interface.\n';
  for (const content of [
    BLOG,
    `\ufeff${BLOG}`,
    BLOG.trimEnd(),
    gzipSync(BLOG),
    utf16,
    Buffer.from(utf16).swap16(),
    BLOG.replaceAll('\n', '  \n'),
    BLOG.replace('Database:', '数据库：'),
    gzipSync(utf16),
    warning + BLOG,
    `/*M!999999\\- enable the sandbox mode */\n${BLOG}`,
  ]) {
    assert.deepEqual(contents(await planOf(content)), [
      'blog',
      'author',
      'hit',
      'post',
      'tag',
      'PROCEDURE newest',
      'TRIGGER counted',
      'VIEW bylines',
    ]);
  }
});

test('refuses a dump that is cut off anywhere', async () => {
  for (let length = 0; length < BLOG.trimEnd().length; length += 7)
    await assert.rejects(planOf(BLOG.slice(0, length)), /truncated/, `${length} characters`);
});

const REFUSED: Readonly<Record<string, readonly [content: string | Buffer, message: RegExp]>> = {
  'a truncated gzip file': [gzipSync(BLOG).subarray(0, -4), /gzip file is truncated or corrupt/],
  'a wrong gzip checksum': [gzipSync(BLOG).fill(0, gzipSync(BLOG).length - 8), /gzip file is/],
  'a ZIP archive': ['PK\x03\x04…', /ZIP archive.*unzip -p/],
  'non-ASCII text in UTF-16': [
    Buffer.from(`\ufeff${BLOG}`, 'utf16le'),
    /PowerShell.*--result-file/,
  ],
  'UTF-16 without a byte order mark': [Buffer.from(TABLE, 'utf16le'), /Save it as UTF-8/],
  'CR line endings': [BLOG.replaceAll('\n', '\r'), /CR line endings/],
  'a no-break space': ['CREATE\u00a0TABLE t (id INT);', /"CREATE<no-break space>TABLE t/],
  'a short client command': [`${TABLE}\\! true\n;`, /Line 2: "\\!" .* mysql client/],
  source: [`${TABLE}source other.sql;`, /Line 2: .* mysql client/],
  system: [`${TABLE}system true\n${TABLE}`, /Line 2: .* mysql client/],
  'an error of mysqldump': [`${TABLE}mysqldump: Got error: 2013\n${TABLE}`, /dump is incomplete/],
  'a binlog reset': [
    `${TABLE}/*!80000 RESET BINARY LOGS AND GTIDS */;`,
    /Line 2: .* not a statement/,
  ],
  'an open transaction': [`${TABLE}BEGIN; INSERT INTO t VALUES (1);`, /never commits .* line 2/],
  'rows without autocommit': [
    `SET autocommit = 0; ${TABLE}INSERT INTO t VALUES (1);`,
    /never commits/,
  ],
  'a rollback': [`${TABLE}ROLLBACK;`, /whole file into a scratch MySQL server/],
  'a setting that only the server knows': [
    `SET @z = f(); SET time_zone = @z; ${TABLE}`,
    /cannot be evaluated/,
  ],
  'a schema after its rows': [
    'USE a; INSERT INTO t VALUES (1); DROP DATABASE a;',
    /check their order/,
  ],
  'a view on tables of the current database': [
    `USE a; ${TABLE}CREATE VIEW b.v AS SELECT * FROM t;`,
    /as a\.TABLE/,
  ],
  'a FEDERATED table': ['CREATE TABLE t (a INT) ENGINE=FEDERATED;', /--ignore-table=holdfast.t/],
  'a foreign key to the epoch': [
    'CREATE TABLE t (a INT REFERENCES holdfast_operator.epoch (id));',
    /system table/,
  ],
  'an ambiguous character set': [`SET NAMES gbk; ${TABLE}`, /--default-character-set=utf8mb4/],
  'only system tables': [`USE mysql; ${TABLE}`, /nothing to import/],
  'an oversized statement': [
    `${TABLE}INSERT INTO t VALUES ('${'x'.repeat(64 * 1024 * 1024)}');`,
    /Line 2: .*max_allowed_packet/,
  ],
  'an escape sequence': ['\x1b[2J;', /"\\u001b\[2J"/],
};

for (const [name, [content, message]] of Object.entries(REFUSED))
  test(`dump validation rejects ${name}`, () => assert.rejects(planOf(content), message));

test('import rejects a missing file, a directory, and a dump that changes between two reads', async () => {
  await assert.rejects(DumpFile.open(join(directory, 'none')), /no such file/);
  await assert.rejects(DumpFile.open(directory), /is a directory/);
  writeFileSync(PATH, TABLE);
  await using file = await DumpFile.open(PATH);
  for await (const text of file.text()) assert.equal(text, TABLE);
  writeFileSync(PATH, TABLE.replace('t', 'u'));
  await assert.rejects(check(file, { database: undefined, onProgress() {} }), /file changed/);
});

test("--database renames a dump's single database, and is rejected for a dump of several databases or for a system database name", async () => {
  assert.deepEqual(contents(await planOf(TABLE)), ['holdfast', 't']);
  assert.deepEqual(contents(await planOf(`USE a; ${TABLE}`, 'b')), ['b', 't']);
  await assert.rejects(planOf(`USE a; ${TABLE} USE b; ${TABLE}`, 'c'), /has a, b/);
  await assert.rejects(planOf(TABLE, 'holdfast_operator'), /system database/);
});

test("skips a dump's statements on system tables, including a table holdfast.epoch", async () => {
  const plan = await planOf(`${TABLE} DROP TABLE IF EXISTS epoch, mysql.user;
    INSERT INTO epoch VALUES (1); REPLACE \`holdfast_operator\`.\`epoch\` VALUES (1);`);
  assert.deepEqual(contents(plan), ['holdfast', 't']);
});

test('splits statements identically regardless of chunk boundaries', async () => {
  const text = 'A \'x;\\\\\' "\\";" `;\\` /* ; */ -- ;\n B; # ;\nDELIMITER $$\nC; /*!50003 D */$$';
  const padded = `${' '.repeat(1100)}${text}${' '.repeat(1100)}`;
  for (let size = 1; size < 1200; size += size < 1000 ? 333 : 1) {
    const chunks = async function* () {
      for (let at = 0; at < padded.length; at += size) yield padded.slice(at, at + size);
    };
    const splitter = new Splitter(chunks(), () => ({ hasEscapes: true, hasAnsiQuotes: false }));
    assert.deepEqual(await Array.fromAsync(splitter.statements()), [
      { sql: 'A \'x;\\\\\' "\\";" `;\\` /* ; */ -- ;\n B', line: 1 },
      { sql: 'C; /*!50003 D */', line: 4 },
    ]);
  }
});

test('import --check reads from a pipe, and needs no running stack', () => {
  const main = join(import.meta.dirname, '../../cli/main.ts');
  const { status, stdout } = spawnSync(process.execPath, [main, 'import', '--check', '-'], {
    input: gzipSync(BLOG),
    encoding: 'utf8',
  });
  assert.equal(status, 0);
  assert.match(stdout, /would import 4 tables, 1 procedure, 1 trigger, 1 view into blog$/m);
});

test('warns about stored columns that are computed in the time zone of the dump', async () => {
  const { notes } = await planOf(`USE d;
    CREATE TABLE a (at TIMESTAMP PRIMARY KEY, day DATE AS (DATE(\`at\`)) STORED);
    CREATE TABLE b (n INT PRIMARY KEY, at DATETIME AS (from_unixtime(n)) STORED);
    CREATE TABLE c (at TIMESTAMP PRIMARY KEY, n INT, twice INT AS (2 * n) STORED, day DATE AS (DATE(at)));`);
  assert.match(
    notes.lines().join('\n'),
    /^Warning: a dump lacks generated values.* in: d.a, d.b$/m,
  );
});
