import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { programPath } from '../../common/paths.ts';
import { startCli } from '../../drills/harness/cli.ts';
import { temporaryDirectory } from '../harness/directory.ts';

/** Returns the command lines that contain `directory`. Returns none on systems without /proc. */
function processesIn(directory: string): readonly string[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [];
  return pids.flatMap((pid) => {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      return line.includes(directory) ? [line] : [];
    } catch {
      return [];
    }
  });
}

test(
  'Ctrl-C during npm run bench stops all processes that the benchmark started, and prints the results of the completed cases',
  {
    timeout: 150_000,
  },
  async (t) => {
    // A separate TMPDIR makes leftover files and processes easy to find.
    const temporary = temporaryDirectory('bench-test-');
    const { child, ended } = startCli(
      ['bench', 'failover-steps', 'gateway-memory', '--pairs', '1'],
      { TMPDIR: temporary },
      programPath('testing/scripts/main.ts'),
    );
    t.after(() => child.kill('SIGTERM'));
    child.stderr?.on('data', (text: string) => {
      if (text.includes('2 of 2, gateway-memory: streaming 1 GB')) child.kill('SIGINT');
    });
    const { code, stdout, stderr } = await ended;
    assert.equal(code, 1, stderr);
    assert.match(stderr, /The measurement was interrupted/);
    assert.match(stdout, /^failover-steps +from the kill to the next OK: [\d,.]+ ms/m);
    assert.doesNotMatch(stdout, /gateway-memory/);
    assert.deepEqual([processesIn(temporary), readdirSync(temporary)], [[], []]);
  },
);
