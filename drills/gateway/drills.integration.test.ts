import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { slowTest } from '../../testing/tiers.ts';
import { runCli, startCli } from '../harness/cli.ts';
import type { Outcome } from '../results.ts';
import { DRIVER_TOOLCHAINS } from './drivers/install.ts';
import { missingToolchains } from './toolchains.ts';

slowTest(
  'the gateway-drivers drill fails if the gateway is modified not to check whether an interrupted commit succeeded',
  { timeout: 900_000 },
  async (t) => {
    const [missing] = await missingToolchains(DRIVER_TOOLCHAINS);
    if (missing !== undefined) return t.skip(`requires ${missing}`);
    const NODE_OPTIONS = `--import=${import.meta.resolve('./testing/mutate.ts')}`;
    const [out, TMPDIR] = [temporaryDirectory('holdfast-drill-test-'), temporaryDirectory('hf-')];
    const args = ['drill', 'gateway-drivers', '--json', '--no-time-limits', '--out', out];
    const { child, ended } = startCli(args, { NODE_OPTIONS, TMPDIR });
    t.after(() => child.kill('SIGTERM'));
    const { code, stdout, stderr } = await ended;
    assert.notEqual(stdout, '', stderr);
    const [outcome] = (JSON.parse(stdout) as { outcomes: Outcome[] }).outcomes;
    assert.ok(outcome?.kind === 'judged', stderr);
    const { verdict } = outcome;
    const history = await runCli([
      'history',
      /The history is in (\S+)\.$/m.exec(stderr)?.[1] ?? '',
    ]);
    assert.equal(code, 1, stderr);
    // The modified gateway repeats a committed write, which shows in one of two ways. A repeated
    // autocommit write leaves a duplicate row. A repeated transaction conflicts with the row ID
    // that its first execution inserted, and is rolled back.
    assert.ok(verdict.duplicated > 0 || stderr.includes('rolled back by a failover'), stderr);
    assert.equal(history.code, verdict.duplicated > 0 ? 1 : 0);
  },
);
