import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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
    const env = { NODE_OPTIONS: `--import=${import.meta.resolve('./testing/mutate.ts')}` };
    const out = mkdtempSync(join(tmpdir(), 'holdfast-drill-test-'));
    const args = ['drill', 'gateway-drivers', '--json', '--no-time-limits', '--out', out];
    const { child, ended } = startCli(args, env);
    t.after(async () => {
      child.kill('SIGTERM');
      const kept = /The data and logs are kept in (\S+)\./.exec((await ended).stderr)?.[1];
      for (const path of [out, kept ?? out]) rmSync(path, { recursive: true, force: true });
    });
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
