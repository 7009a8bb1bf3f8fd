import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import { temporaryDirectory } from '../../harness/directory.ts';
import { untilPipeCloses } from '../../servers/sync-proxy/mysqld-exit.ts';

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
  const scripts = join(ROOT, 'servers/mysql');
  assert.deepEqual(await run(['bash', '--posix', '-c', ONE_ROUND, 'bash', volume, scripts]), {
    stdout: '32768\n',
    stderr: 'has a full volume, so it has deleted the file reserve-running\n',
  });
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
