import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { waitFor } from '../../drills/harness/wait.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { grantsIn, startStack, TestBed } from './fixtures/test-bed.ts';
import type { Side } from './fixtures/writers.ts';

/* Routine work during a migration, with the real tools, the CLI and only the printed grants. */

const [stack, source] = await Promise.all([
  startStack(),
  startPlainServer({
    series: skipWithout('8.0') ? 'any' : '8.0',
    config: 'innodb_strict_mode = OFF\nlog_bin_trust_function_creators = ON',
    env: { TZ: 'Europe/Berlin' },
  }),
]);
after(source[Symbol.asyncDispose]);

const SALES = `CREATE TABLE customer (id INT PRIMARY KEY); INSERT INTO customer VALUES (1), (2);
  CREATE TABLE sale (id INT PRIMARY KEY, customer INT, day INT,
    CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customer (id)); INSERT INTO sale VALUES (1, 1, 1), (2, 2, 2)`;
const wide = (name: string): string => `SET innodb_strict_mode = OFF; CREATE TABLE ${name}
  (id INT PRIMARY KEY, ${Array.from({ length: 210 }, (_, at) => `c${at} VARCHAR(10)`).join()})`;

async function run(bed: TestBed, side: Side, sql: string): Promise<void> {
  using root = await bed.root(side);
  for (const statement of sql.split(';')) await root.query(statement);
}

const percona = (tool: string, dsn: string, ...args: readonly string[]) =>
  promisify(execFile)(
    tool,
    [
      '--no-version-check',
      '--recursion-method=none',
      ...args,
      `h=localhost,S=${source.socketPath},u=root${dsn}`,
    ],
    { timeout: 90_000 },
  );

test(
  'follows a source through pt-table-checksum, pt-online-schema-change and mysqldump',
  {
    skip:
      skipWithout('8.0') ||
      (spawnSync('pt-table-checksum', ['--version']).status !== 0 && 'needs Percona Toolkit'),
  },
  async () => {
    await using bed = await TestBed.create(stack, source, 'tools');
    await run(bed, 'source', `${SALES}; CREATE DATABASE unselected; USE unselected; ${SALES}`);
    await bed.grant();
    await bed.migrate('start');
    await percona('pt-table-checksum', '');
    const shows = (text: RegExp) =>
      waitFor(
        String(text),
        async () => {
          assert.match(await bed.migrate('status'), text);
          return true;
        },
        60_000,
        500,
      );
    await shows(/Waiting to retry.*GRANT TRIGGER/);
    await source.sql(
      grantsIn(/GRANT TRIGGER.*?(?=\. )/.exec(await bed.migrate('status'))?.[0] ?? ''),
    );
    await percona('pt-table-checksum', '', '--databases=tools', '--chunk-size=1');
    await shows(/skipped \d+ writes in statement format to percona \(not migrated\)$/m);

    for (const [table, alter] of [
      ['sale', 'ADD note INT'],
      ['customer', 'ADD name TEXT'],
      ['sale', 'ADD KEY (customer, day)'],
    ])
      await percona(
        'pt-online-schema-change',
        `,D=tools,t=${table}`,
        '--execute',
        `--alter=${alter}`,
        '--alter-foreign-keys-method=rebuild_constraints',
      );
    const client = (name: string): string =>
      `"$MYSQL_80_DIR/bin/${name}" --no-defaults -u root -S ${source.socketPath}`;
    const dump = `${source.directory}/tools.sql`;
    await promisify(execFile)('sh', [
      '-ec',
      `${client('mysqldump')} --flush-logs --source-data=2 --set-gtid-purged=OFF tools > ${dump}
      ${client('mysql')} tools < ${dump}`,
    ]);
    await run(
      bed,
      'source',
      `ANALYZE TABLE sale UPDATE HISTOGRAM ON day; OPTIMIZE TABLE sale; CHECK TABLE sale;
      ALTER USER tools IDENTIFIED BY 'other' RETAIN CURRENT PASSWORD; DROP DATABASE unselected`,
    );
    await bed.migrate('verify');
    await bed.untilEqual();
  },
);

test(
  'follows routine DDL and copies a table again, in both directions',
  { timeout: 600_000 },
  async () => {
    await using bed = await TestBed.create(stack, source, 'shop');
    await run(
      bed,
      'source',
      `${SALES}; ${wide('wide')}; CREATE VIEW hashed AS SELECT SHA1(MD5(c1)) AS a FROM wide;
    CREATE TRIGGER dated BEFORE INSERT ON sale FOR EACH ROW SET NEW.day = NEW.day + LENGTH(MD5('a'))`,
    );
    await bed.grant('--way-back');
    await bed.migrate('start');
    await using writers = bed.startWriters();

    for (const [origin, destination, zone, step] of [
      ['source', 'cluster', 'SYSTEM', 'cutover'],
      ['cluster', 'source', 'Europe/Berlin', 'back'],
    ] as const) {
      await run(
        bed,
        origin,
        `SET time_zone = '${zone}'; ${wide(`wide_${step}`)};
      CREATE VIEW hashed_${step} AS SELECT MD5(c1) AS a, SHA1(c1) AS b FROM wide;
      CREATE EVENT ${step} ON SCHEDULE EVERY 1 DAY STARTS '2035-07-01 03:00' DO DO SHA1('a');
      CREATE TABLE times_${step} (at DATETIME PRIMARY KEY); INSERT INTO times_${step} VALUES ('2020-01-01'), ('2020-07-01');
      ALTER TABLE times_${step} MODIFY at TIMESTAMP; CREATE INDEX by_${step} ON sale (customer, day)`,
      );
      await bed.migrate('verify');

      await run(bed, destination, 'UPDATE sale SET day = 99');
      const { stderr } = await bed.command(step, '--yes').ended;
      assert.match(stderr, /^ {2}npx holdfast migrate recopy shop.sale$/m);
      assert.notEqual((await bed.command('recopy', 'shop.sale').ended).code, 0);
      await bed.migrate('recopy', 'shop.sale', 'shop.customer', '--yes');

      await run(bed, destination, 'DELETE FROM counter');
      await stack.until('the follower to stop', ({ migration }) => Boolean(migration?.broken));
      assert.match(await bed.migrate('status'), /run npx holdfast migrate recopy shop.counter /);
      await bed.migrate('recopy', 'shop.counter', '--yes');
      // The first attempt asks whether the writes of root above were an application's.
      if (step === 'cutover')
        assert.match((await bed.command(step, '--yes').ended).stderr, /root has written/);
      // The audit must not take the recopy for another session's write.
      assert.doesNotMatch(await bed.migrate(step, '--yes'), /changed shop.(customer|dated)/);
      await writers.untilAccepted(destination);
    }
    using root = await bed.root('source');
    await writers[Symbol.asyncDispose]();
    await writers.assertKept(root);
    // The verifications have compared these. MySQL 9.7 derives another collation for their columns.
    await root.query('DROP VIEW hashed, hashed_cutover, hashed_back');
    await bed.untilEqual();
  },
);
