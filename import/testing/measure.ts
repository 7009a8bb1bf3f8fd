import assert from 'node:assert/strict';
import { join } from 'node:path';
import { print } from '../../common/terminal/command.ts';
import { startCli } from '../../proof/harness/cli.ts';
import { temporaryDirectory } from '../../proof/harness/directory.ts';
import { waitFor } from '../../proof/harness/wait.ts';
import { TestStack } from '../../testing/stack.ts';
import { writeLargeDump } from './large-dump.ts';

/*
 * Imports a dump of each size in megabytes, kills the primary halfway, and prints the peak memory:
 *   node import/testing/measure.ts 50 1000
 */

const PRINT_PEAK =
  '--import=data:text/javascript,' +
  'process.on(%22exit%22,()=>console.log(%22peak%22,process.resourceUsage().maxRSS))';

async function measure(stack: TestStack, file: string, megabytes: number): Promise<void> {
  await writeLargeDump(file, megabytes);
  const primary = await stack.primary();
  const cli = startCli(['--data', stack.dataDir, 'import', file], { NODE_OPTIONS: PRINT_PEAK });
  await waitFor(
    'half of the rows',
    async () => {
      if (cli.child.exitCode !== null) return true;
      const [staging] = await stack.query("SHOW DATABASES LIKE 'holdfast_import%new_0'", primary);
      const [last] = await stack.query(`SELECT MAX(id) FROM ${staging}.item`, primary);
      return Number(last) >= megabytes * 500;
    },
    3_600_000,
    200,
  );
  stack.signal(primary, 'SIGKILL');
  const { code, stdout, stderr } = await cli.ended;
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, /^Restarting/m);
  await stack.assertEverywhere('SELECT COUNT(*) FROM large.item', [String(megabytes * 1000)]);
  const [, result, peakKiB] = /^(Imported .*)\npeak (\d+)$/m.exec(stdout) ?? [];
  print(`${megabytes} MB: ${result} Peak memory ${Math.round(Number(peakKiB) / 1024)} MiB.`);
  await stack.query('DROP DATABASE large');
}

const directory = temporaryDirectory('holdfast-import-');
const stack = await TestStack.start();
try {
  for (const size of process.argv.slice(2))
    await measure(stack, join(directory, 'large.sql'), Number(size));
} finally {
  await stack.stop();
}
