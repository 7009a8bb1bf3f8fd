import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { untilPipeCloses } from '../../common/servers/sync-proxy/mysqld-exit.ts';
import { run } from '../../common/system/run.ts';
import { startupText } from '../../data/backup/restore/restored-options.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';

/** The functions of the pod's script that span several lines, without the code that starts mysqld. */
const FUNCTIONS = readFileSync(join(import.meta.dirname, 'mysql.sh'), 'utf8')
  .match(/^\w+\(\) \{\n[^]*?^\}.*$/gm)
  ?.join('\n');

/** One round of the background loop, on a volume whose only free space is a released reserve. */
const ONE_ROUND = `set -u
  volume=$1
  . "$2/files.sh"
  . "$2/reserve.sh"
  ${FUNCTIONS}
  say() { echo "$*" >&2; }
  nap() { [ "$rounds" -eq 0 ]; }
  free() { if [ -e "$volume/reserve-running" ]; then echo 0; else echo 32768; fi; }
  df() { echo "disk 1048576 1 $(free) 99% /"; }
  free_space_statement() { free; }
  timeout() { cat; }
  drop_binlog_links || :`;

test('a pod logs the release of its reserve, and publishes the new free space', async () => {
  const volume = temporaryDirectory('holdfast-pod-');
  mkdirSync(join(volume, 'data'));
  for (const name of ['reserve-running', 'data/reserve.requested.incomplete'])
    writeFileSync(join(volume, name), '');
  const scripts = join(ROOT, 'common/servers/mysql');
  assert.deepEqual(await run(['bash', '--posix', '-c', ONE_ROUND, 'bash', volume, scripts]), {
    stdout: '32768\n',
    stderr: 'has a full volume, so it has deleted the file reserve-running\n',
  });
});

/** Prepares a start on existing data, and prints the options and the time zone that mysqld gets. */
const PREPARE = `set -u
  volume=$1 run=$1 POD_NAME=mysql-0
  . "$2/files.sh"
  ${FUNCTIONS}
  for step in release_reserve_for_start series_fits rewind prepare_start; do eval "$step() { :; }"; done
  accounts() { echo "\${MYSQL_DEFAULT_ZONE_SQL:-}"; }
  prepare && grep -h -e '^[a-z]' -e '^SET GLOBAL' "$run/options.cnf" "$run/accounts.sql"`;

test("a pod starts with a restored backup's options, and mysql.config overrides them", async () => {
  const volume = temporaryDirectory('holdfast-pod-');
  mkdirSync(join(volume, 'data/holdfast_operator'), { recursive: true });
  const text = startupText({
    collation_server: 'utf8mb4_bin',
    default_time_zone: 'Asia/Tokyo',
    sql_mode: 'ANSI',
  });
  writeFileSync(
    join(volume, 'data/holdfast_operator/restored_options.ibd'),
    `\0\xff${text}\0`,
    'latin1',
  );
  const argv = [
    'bash',
    '--posix',
    '-c',
    PREPARE,
    'bash',
    volume,
    join(ROOT, 'common/servers/mysql'),
  ];
  const linesWith = async (env: Record<string, string>): Promise<string[]> =>
    (await run(argv, { env })).stdout.trim().split('\n');
  const restored = ['loose_collation_server = "utf8mb4_bin"', 'loose_sql_mode = "ANSI"'];
  assert.deepEqual(await linesWith({}), [...restored, "SET GLOBAL time_zone = 'Asia/Tokyo';"]);
  const zone = "SET GLOBAL time_zone = 'UTC';";
  assert.deepEqual(await linesWith({ MYSQL_DEFAULT_ZONE_SQL: zone }), [...restored, zone]);
  const own = ['character_set_server = "latin1"', 'default_time_zone = "+01:00"', 'sql_mode = ""'];
  assert.deepEqual(await linesWith({ MYSQL_OPTIONS: own.join('\n') }), [restored[1], ...own]);
  const mention = 'init_connect = "SET collation_connection = @@collation_server"';
  assert.deepEqual((await linesWith({ MYSQL_OPTIONS: mention })).slice(0, 2), restored);
});

for (const victim of ['mysqld', 'the script'] as const) {
  const skip = process.platform !== 'linux' && 'needs /proc';
  test(`the sync proxy notices that ${victim} was killed`, { skip, timeout: 60_000 }, async (t) => {
    const pipe = join(temporaryDirectory('holdfast-pod-'), 'running');
    const mysqld = spawn('sleep', ['60']);
    const code = `set -u; ${FUNCTIONS}
      nap() { echo; read -r -t "$1" _ || :; }
      signal_exit`;
    const env = { ...process.env, MYSQLD_EXIT_PIPE: pipe, mysqld_pid: String(mysqld.pid) };
    const script = spawn('bash', ['--posix', '-c', code], { env });
    t.after(() => [mysqld, script].forEach((child) => child.kill()));
    await once(script.stdout, 'data');
    let hasExited = false;
    const exit = untilPipeCloses(pipe, t.signal).then(() => (hasExited = true));
    await once(script.stdout, 'data');
    assert.equal(hasExited, false);
    (victim === 'mysqld' ? mysqld : script).kill('SIGKILL');
    await exit;
    await assert.rejects(untilPipeCloses(pipe, t.signal), /mysqld is not running/);
  });
}
