import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { memberDirectory, runOnFiles } from '../../../common/servers/mysql/files.ts';
import { makeData } from '../../../common/servers/mysql/initialize.ts';
import { defaultZoneStatements } from '../../../common/servers/mysql/time-zones/default-time-zone.ts';
import { startCli, stdoutOf } from '../../../drills/harness/cli.ts';
import { findMysql } from '../../../platform/local/programs/programs.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { startPrivateMysqld } from '../private-mysqld.ts';
import { keepOptions } from './restored-options.ts';

const ORIGINAL = [
  'sql_mode=ANSI_QUOTES',
  'default_time_zone=Europe/Berlin',
  'character_set_server=latin1',
  'collation_server=latin1_bin',
  'innodb_ft_min_token_size=2',
  'max_connections=77',
];
const VARIABLES = `SELECT @@global.sql_mode, @@global.time_zone, @@global.collation_server,
  @@global.innodb_ft_min_token_size, @@global.max_connections = 77`;
const options = (all: readonly string[]): string[] =>
  set(...all.map((one) => `mysql.config.${one}`));

slowTest(
  "a backup's MySQL options hold on every member and in later backups, until the user sets others",
  { timeout: 600_000 },
  async (t) => {
    const root = temporaryDirectory('holdfast-options-');
    const envOf = (name: string) => ({
      HOLDFAST_DATABASE_ONLY: 'true',
      BACKUP_REPOSITORY: join(root, `${name}-backups`),
      BACKUP_PASSWORD: 'kept elsewhere',
    });
    const create = async (name: string): Promise<TestStack> => {
      const stack = await TestStack.create({ dataDir: join(root, name), env: envOf(name) });
      t.after(stack.discard);
      return stack;
    };
    /** Backs a stack up, loses it, and restores it without any settings. */
    const recover = async (lost: TestStack, from: string, name: string): Promise<TestStack> => {
      await lost.output('backup');
      await lost.discard();
      const restore = ['restore', '--of', lost.dataDir, '--data', join(root, name)];
      const output = await stdoutOf(startCli(restore, envOf(from)));
      t.diagnostic(output);
      assert.match(output, /MySQL options apply[^]*^ {2}collation_server = "latin1_bin"$/m);
      return await create(name);
    };

    const first = await (await create('a')).start(...options(ORIGINAL));
    const second = await (await recover(first, 'a', 'b')).start();
    const expected = ['ANSI_QUOTES Europe/Berlin latin1_bin 2 0'];
    await second.healthy();
    await second.assertEverywhere(VARIABLES, expected);

    // The restored member fails, and loses its data.
    rmSync(join(second.dataDir, 'mysql-0/data'), { recursive: true, maxRetries: 5 });
    second.signal('mysql-0', 'SIGKILL');
    await second.until('a failover', ({ operator }) => /[12]/.test(operator?.primary ?? ''));
    await second.healthy();
    await second.assertEverywhere(VARIABLES, expected);

    const third = await recover(second, 'b', 'c');
    await third.start(
      ...options([
        'sql_mode=NO_ZERO_DATE',
        'default_time_zone=+02:00',
        'collation_server=utf8mb4_bin',
      ]),
    );
    await third.healthy();
    await third.assertEverywhere(VARIABLES, ['NO_ZERO_DATE +02:00 utf8mb4_bin 2 0']);
  },
);

slowTest(
  "the table's file has only the latest options, whole, in any default row format",
  { timeout: 180_000 },
  async (t) => {
    const { signal } = t;
    const { mysqld } = await findMysql();
    const directory = memberDirectory(temporaryDirectory('holdfast-options-'));
    await makeData(directory.data, { mysqld, lowerCaseNames: false, signal });
    const settings = { innodb_default_row_format: 'compact' };
    const server = await startPrivateMysqld({ mysqld, directory, settings, signal });
    t.after(server.kill);
    await server.query('CREATE DATABASE holdfast_operator');
    await keepOptions(server, { 'mysql.config.sql_mode': 'ANSI' });
    const padding = 'é'.repeat(1500);
    await keepOptions(server, {
      'mysql.config.loose_sql_mode': '',
      'mysql.config.default_time_zone': 'America/New_York',
      'mysql.config.init_connect': `SET @a = "#  \\${padding}\u2028'"`,
    });
    await server.stop();
    const { lines } = await runOnFiles(directory, "restored_options ''; restored_zone ''");
    assert.deepEqual(lines, [
      `loose_init_connect = "SET @a = \\"#  \\\\${padding}\u2028'\\""`,
      'loose_sql_mode = ""',
      ...defaultZoneStatements({ default_time_zone: 'America/New_York' }).split('\n'),
    ]);
  },
);
