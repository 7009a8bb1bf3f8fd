import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { machine, userInfo } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { check } from '../../data/migrate/check/check.ts';
import { sourceServer, type SourceLogin } from '../../data/migrate/server.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { ServerProcess, startGuardian } from '../harness/process.ts';
import { skipWithout, startPlainServer, type PlainServer } from '../harness/stock-server.ts';
import { sqlIn } from './fixtures/remedies.ts';

let cluster: PlainServer;
before(async () => {
  cluster = await startPlainServer({ options: ['--partial-revokes'] });
  await cluster.sql('CREATE DATABASE taken; CREATE USER taken');
});
after(() => cluster[Symbol.asyncDispose]());

async function report(login: Partial<SourceLogin>, databases = ['a-b']) {
  const servers = {
    source: sourceServer({ ...cluster.login, ...login }),
    cluster: cluster.as('cluster'),
    otherShards: [cluster.as('cluster')],
  };
  const { findings, grants } = await check(
    servers,
    { databases, wayBack: false },
    AbortSignal.timeout(60_000),
  );
  return {
    grants,
    findings,
    text: findings.map(({ severity, problem }) => `${severity}: ${problem}`).join('\n'),
  };
}

const assertAll = (text: string, expected: readonly RegExp[]): void => {
  const missing = expected.filter((one) => !one.test(text));
  assert.equal(missing.length, 0, `${missing.join('\n')}\nnot found in:\n${text}`);
};

/** Runs the SQL of all remedies, except those for accounts, and expects their findings to go away. */
async function assertRemedied(
  source: PlainServer,
  login: Partial<SourceLogin>,
  databases?: string[],
): Promise<string> {
  const fixable = (await report(login, databases)).findings.filter(
    ({ remedy }) => sqlIn(remedy) !== '' && !/\b(?:USER|GRANT|REVOKE)\b/.test(sqlIn(remedy)),
  );
  for (const sql of new Set(fixable.map(({ remedy }) => sqlIn(remedy)))) await source.sql(sql);
  const { text } = await report(login, databases);
  assert.deepEqual(
    fixable.filter(({ problem }) => text.includes(problem)),
    [],
  );
  return text;
}

const ORDINARY = `CREATE DATABASE \`a-b\`; CREATE DATABASE other; USE \`a-b\`; CREATE TABLE other.t (id INT PRIMARY KEY);
  CREATE TABLE other (id INT PRIMARY KEY) COMMENT 'DATA DIRECTORY';
  CREATE TABLESPACE ts; CREATE TABLE s (id INT) TABLESPACE ts; CREATE TABLE other.words (value VARCHAR(9));
  CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES other (id));
  CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1; CREATE SQL SECURITY INVOKER VIEW fine AS SELECT id, f() FROM other;
  CREATE USER mover IDENTIFIED BY 'pw'; CREATE ROLE moving; GRANT moving TO mover; SET DEFAULT ROLE ALL TO mover`;

const OBSTACLES: readonly (readonly [string, RegExp])[] = [
  ['CREATE TABLE m (id INT) ENGINE = MyISAM', /error: .*`m` uses MyISAM/],
  [
    "CREATE TABLE e (v ENUM('it''s', 'a)?') NOT NULL, f FLOAT DEFAULT 1234567)",
    /error: .*question mark/,
  ],
  [
    'CREATE TABLE g (t TIMESTAMP, d DATE AS (t) STORED, KEY (d, (HOUR(t))))',
    /error: The column `d` .* UTC/,
  ],
  [
    "CREATE TABLE w (value VARCHAR(9), FULLTEXT (value)); SET GLOBAL innodb_ft_server_stopword_table = 'other/words'",
    /error: .*stopword_table/,
  ],
  [
    "INSTALL COMPONENT 'file://component_query_attributes'",
    /incompatible: .*component_query_attributes/,
  ],
  ["INSTALL PLUGIN ddl_rewriter SONAME 'ddl_rewriter.so'", /incompatible: .*plugin ddl_rewriter/],
  [
    "CREATE FUNCTION service_release_locks RETURNS INT SONAME 'locking_service.so'",
    /incompatible: .*function service_release_locks/,
  ],
  ['SET GLOBAL sql_auto_is_null = ON', /incompatible: sql_auto_is_null is 'ON'/],
  ["SET GLOBAL default_storage_engine = 'MyISAM'", /incompatible: default_storage_engine/],
  ["SET GLOBAL init_connect = 'DO 1'", /incompatible: .*init_connect/],
  [
    'CREATE TABLE o (id INT, FOREIGN KEY (id) REFERENCES other.t (id))',
    /error: .*from a-b.o to other.t/,
  ],
  [
    'CREATE TABLE other.i (id INT, FOREIGN KEY (id) REFERENCES `a-b`.other (id))',
    /error: .*from other.i to a-b.other/,
  ],
  [
    'CREATE VIEW leaves AS SELECT * FROM other.t',
    /error: The view a-b.leaves uses the database other/,
  ],
  [
    'CREATE TRIGGER audit AFTER INSERT ON o FOR EACH ROW INSERT INTO other.t VALUES (1)',
    /error: The trigger a-b.audit uses/,
  ],
  [
    'CREATE TABLE d (id INT); CREATE VIEW broken AS SELECT * FROM d; DROP TABLE d',
    /error: Cannot create the view `a-b`.`broken`.*'a-b.d' doesn't exist/,
  ],
  [
    "CREATE PROCEDURE quoting() SELECT 'it''s', '#' FROM other.t",
    /warning: The routine a-b.quoting may use the database other/,
  ],
  [
    'CREATE PROCEDURE heap() CREATE TEMPORARY TABLE h (id INT) ENGINE = MEMORY',
    /incompatible: .*3161.*`heap`/,
  ],
  [
    'CREATE DEFINER = holdfast_service PROCEDURE p() DO 1',
    /error: .*`holdfast_service`@`%`, which is reserved/,
  ],
  [
    'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1; SET GLOBAL event_scheduler = OFF',
    /error: .*scheduler is off/,
  ],
  [
    `CREATE TABLE big (id INT); INSERT INTO big SELECT 1 FROM information_schema.collations a, information_schema.collations b LIMIT 30000;
    ANALYZE TABLE big`,
    /warning: .*`big` is large/,
  ],
  ['CREATE DATABASE taken', /error: The database taken already exists/],
  ['ALTER DATABASE taken READ ONLY = 1', /error: The database taken is already READ ONLY/],
  ['CREATE USER taken; GRANT SELECT ON * TO taken', /error: The user name taken already exists/],
  [
    "CREATE USER old IDENTIFIED WITH sha256_password BY 'a'; GRANT SELECT ON * TO old",
    /error: .*uses sha256_password/,
  ],
  [
    'CREATE USER app@localhost; GRANT SELECT ON * TO app@localhost',
    /error: .*`app`@`localhost` has no password/,
  ],
  ["CREATE USER app@'10.%'; GRANT ALL ON * TO app@'10.%'", /error: .*their privileges differ/],
  ['CREATE USER strict REQUIRE X509; GRANT SELECT ON * TO strict', /error: .*client certificate/],
  ["CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1'", /error: The source is a replica/],
  ['SET GLOBAL binlog_format = MIXED', /error: .*binlog_format is MIXED/],
  ['SET GLOBAL gtid_mode = ON_PERMISSIVE', /error: .*ON_PERMISSIVE/],
  ['SET GLOBAL binlog_expire_logs_seconds = 600', /error: .*after 600 s/],
  ["SET GLOBAL sql_mode = 'ANSI_QUOTES'", /incompatible: Settings .*sql_mode/],
  ["SET GLOBAL time_zone = '+02:00'", /incompatible: Settings .*default_time_zone/],
  [
    "XA START 'x'; INSERT INTO other VALUES (1); XA END 'x'; XA PREPARE 'x'",
    /error: .*prepared XA/,
  ],
];

for (const series of ['8.0', '8.4', '9.7'] as const)
  test(
    `migrate check reports all problems of a MySQL ${series} source in one run, with an account that gets its privileges from a role`,
    { skip: skipWithout(series) },
    async () => {
      await using source = await startPlainServer({ series });
      await source.sql(ORDINARY);
      const login = { port: source.port, user: 'mover', password: 'pw' };
      const databases = ['a-b', 'taken', 'absent', 'mysql'];
      const { grants, text } = await report(login, databases);
      assert.doesNotMatch(text, /no database/);
      await source.sql(grants.join('').replaceAll('`mover`', 'moving'));
      assert.doesNotMatch((await report(login)).text, /error/);

      await source.sql(['USE `a-b`', ...OBSTACLES.map(([sql]) => sql)].join(';'));
      const logs = () =>
        Promise.all([source.sql('SHOW BINARY LOGS'), cluster.sql('SHOW DATABASES')]);
      const unchanged = await logs();
      assertAll((await report(login, databases)).text, [
        ...OBSTACLES.map(([, expected]) => expected),
        /no database absent/,
        /taken already exists on another shard/,
        /mysql belongs to MySQL/,
      ]);
      assert.deepEqual(await logs(), unchanged);
      await assertRemedied(source, login, databases);

      await source.sql('REVOKE TRIGGER ON `a-b`.* FROM moving');
      assert.match((await report(login)).text, /error: .*lacks privileges/);
    },
  );

test(
  'reports incompatible startup options, and definitions that only MySQL 8.0 accepts',
  { skip: skipWithout('8.0') },
  async () => {
    const options = [
      '--binlog-ignore-db=x',
      '--lower-case-table-names=1',
      '--tls-version=',
      '--early-plugin-load=keyring_file.so',
      '--keyring-file-data=./keyring',
    ];
    await using source = await startPlainServer({ series: '8.0', options });
    await source.sql(`CREATE DATABASE \`a-b\` ENCRYPTION 'Y'; USE \`a-b\`; CREATE TABLE t (id INT);
    CREATE TABLE f (id DOUBLE PRIMARY KEY AUTO_INCREMENT) ENCRYPTION 'N'; CREATE PROCEDURE p() SELECT 1 AS qualify;
    CREATE USER old IDENTIFIED WITH mysql_native_password BY 'a'; GRANT ALL ON * TO old`);
    assertAll((await report(source.login)).text, [
      /binlog-ignore-db/,
      /error: lower_case/,
      /offers no TLS/,
      /Cannot create the table `a-b`.`f`/,
      /Cannot create the procedure `a-b`.`p`/,
      /Cannot create the table `a-b`.`t`/,
      /encrypted by default/,
      /mysql_native_password/,
    ]);
    assert.doesNotMatch(await assertRemedied(source, source.login), /Cannot create/);
    await assert.rejects(
      report({ ...source.login, ca: (await makeAuthority()).certificate }),
      /No password was sent. Enable TLS/,
    );
  },
);

test('refuses a Group Replication source until it leaves multi-primary mode', async () => {
  const [port] = await freePorts(1);
  await using source = await startPlainServer({
    port,
    options: [
      '--plugin-load-add=group_replication.so',
      '--loose-group-replication-start-on-boot=OFF',
      '--loose-group-replication-bootstrap-group=ON',
      '--loose-group-replication-communication-stack=MYSQL',
      `--loose-group-replication-local-address=127.0.0.1:${port}`,
      '--loose-group-replication-recovery-get-public-key=ON',
      '--loose-group-replication-group-name=11111111-1111-4111-8111-111111111111',
    ],
  });
  assert.doesNotMatch((await report(source.login)).text, /multi-primary/);
  await source.sql('SET GLOBAL group_replication_single_primary_mode = OFF');
  await source.sql(`CREATE USER peer IDENTIFIED BY 'pw';
    GRANT REPLICATION SLAVE, CONNECTION_ADMIN, GROUP_REPLICATION_STREAM ON *.* TO peer;
    START GROUP_REPLICATION USER = 'peer', PASSWORD = 'pw'`);
  await waitFor('a writable group', async () => {
    const [{ isReadOnly }] = await source.sql('SELECT @@read_only AS isReadOnly');
    return isReadOnly === 0;
  });
  const { findings } = await report(source.login);
  const { severity, remedy } = findings.find(({ problem }) => /multi-primary/.test(problem));
  assert.equal(severity, 'error');
  await source.sql(sqlIn(remedy));
  assert.doesNotMatch((await report(source.login)).text, /multi-primary|read_only|is a replica/);
});

for (const [option, finding] of [
  ['skip-log-bin', /no binary log/],
  ['binlog-do-db=x', /binlog-do-db/],
  ['binlog-ignore-db=x', /binlog-ignore-db/],
]) {
  test(`a restart of the source without ${option} removes its finding`, async () => {
    await using source = await startPlainServer({ config: option });
    assert.match((await report(source.login)).text, finding);
    const file = join(source.directory, 'my.cnf');
    writeFileSync(file, readFileSync(file, 'utf8').replace(option, ''));
    await source.process.kill('SIGTERM');
    await source.start();
    assert.doesNotMatch((await report(source.login)).text, finding);
  });
}

test('dropping a database that the cluster already has removes its finding', async () => {
  await using source = await startPlainServer();
  for (const server of [source, cluster]) await server.sql('CREATE DATABASE twice');
  assert.match((await report(source.login, ['twice'])).text, /already exists on the cluster/);
  await cluster.sql('DROP DATABASE twice');
  assert.doesNotMatch((await report(source.login, ['twice'])).text, /already exists/);
});

test('refuses a source that has no binary log, or that is the cluster itself', async () => {
  await using source = await startPlainServer({ options: ['--skip-log-bin'] });
  assert.match((await report(source.login)).text, /error: The source has no binary log/);
  assert.match((await report({})).text, /error: The source is this cluster itself/);
});

test('reports a wrong password, a closed port, an unresponsive server and a server with another protocol', async () => {
  await assert.rejects(report({ password: 'wrong' }), /Access denied.*\nCheck the user name/);
  const [closed = 0] = await freePorts(1);
  await assert.rejects(report({ port: closed }), /ECONNREFUSED.*\nCheck the host/);
  const greetings = [
    '',
    'SSH-2.0-OpenSSH\r\n',
    '\u0005\0\0\0\u000B\b\u0005\u001A\0',
    '\u0001\0\0\0\n',
  ];
  await Promise.all(
    greetings.map(async (greeting) => {
      await using other = createServer((socket) =>
        socket
          .on('error', () => undefined)
          .resume()
          .write(greeting),
      );
      await once(other.listen(0, '127.0.0.1'), 'listening');
      await assert.rejects(
        report({ port: (other.address() as AddressInfo).port }),
        /Refused: Cannot log in.*\nCheck the host/,
      );
    }),
  );
});

test("verifies the source's certificate, and also its host name unless MySQL generated the certificate", async () => {
  const file = (name: string): string => join(cluster.directory, 'data', name);
  const authority = await makeAuthority();
  const ca = authority.certificate;
  const refused = /No password was sent. Use the CA/;
  assert.match((await report({})).text, /warning: .*not verified/);
  assert.doesNotMatch(
    (await report({ ca: readFileSync(file('ca.pem'), 'utf8') })).text,
    /not verified/,
  );
  await assert.rejects(report({ ca }), refused);
  await assert.rejects(report({ ca: 'text' }), /PEM format/);
  for (const [name, other] of [
    ['localhost', '127.0.0.1'],
    ['127.0.0.1', 'localhost'],
  ] as const) {
    const { certificate, key } = await makeCertificate(authority, { names: [name], days: 1 });
    writeFileSync(file('ca.pem'), ca);
    writeFileSync(file('server-cert.pem'), certificate);
    writeFileSync(file('server-key.pem'), key);
    await cluster.sql('ALTER INSTANCE RELOAD TLS');
    await report({ ca, host: name });
    await assert.rejects(report({ ca, host: other }), refused);
  }
});

const MARIADB = process.env['MARIADB_DIR'];

test('refuses MariaDB', { skip: !MARIADB && 'needs the setting MARIADB_DIR' }, async (t) => {
  const guardian = startGuardian('mariadb');
  t.after(() => guardian.end());
  const [port = 0] = await freePorts(1);
  new ServerProcess(guardian, join(guardian.directory, 'log')).spawn(
    [
      `${MARIADB}/usr/sbin/mariadbd`,
      '--no-defaults',
      `--basedir=${MARIADB}/usr`,
      `--datadir=${guardian.directory}`,
      `--user=${userInfo().username}`,
      '--socket=mariadb.sock',
      '--bind-address=127.0.0.1',
      `--port=${port}`,
      '--skip-grant-tables',
      '--innodb-use-native-aio=OFF',
    ],
    { LD_LIBRARY_PATH: `${MARIADB}/usr/lib/${machine()}-linux-gnu` },
  );
  await waitFor('MariaDB', () => report({ port }).then(() => true), 60_000, 500);
  assert.match(
    (await report({ port })).text,
    /^error: The source is version .*MariaDB.*only MySQL/,
  );
});
