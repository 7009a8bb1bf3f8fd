import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { grantsIn, startStack, TestBed } from '../../testing/migration/fixtures/test-bed.ts';

const GUIDE = readFileSync(join(ROOT, 'docs/guides/migrate.md'), 'utf8');
const [account = '', ...commands] = [...GUIDE.matchAll(/^```(?:sql|sh)\n(.*?)\n```$/gms)].flatMap(
  ([, block = '']) => block.split('\n'),
);

const [stack, source] = await Promise.all([startStack(), startPlainServer()]);

test('the commands in the migration guide cut over to holdfast, back to the source and to holdfast again while clients write', async (t) => {
  t.after(source[Symbol.asyncDispose]);
  const bed = await TestBed.create(stack, source, 'shop');
  await source.sql(account);
  await using writers = bed.startWriters();

  for (const line of commands) {
    const args = line
      .replace('db.example.com:3306', `127.0.0.1:${source.port}`)
      .split(' ')
      .slice(2);
    const run = (...more: string[]) =>
      startCli(['--data', stack.dataDir, ...args, ...more], {
        HOLDFAST_SOURCE_PASSWORD: 'a long password',
      });
    const [, step = ''] = args;
    if (step === 'check') await source.sql(grantsIn((await run().ended).stderr));
    const prompts = ['cutover', 'back', 'finish'].includes(step);
    if (prompts) assert.match((await run().ended).stderr, /CONFIRMATION_REQUIRED/);
    const output = await stdoutOf(prompts ? run('--yes') : run());
    t.diagnostic(`${line}\n${output}`);
    if (step === 'start') assert.match(output, /Next: npx holdfast migrate cutover\n$/);
    const side = ['cutover', 'finish'].includes(step) ? 'cluster' : 'source';
    if (step === 'cutover' || step === 'back')
      assert.ok(output.includes(`application at 127.0.0.1:${bed.loginAt(side).port}.`), output);
    await writers.untilAccepted(side);
  }

  await writers.stop();
  assert.deepEqual(writers.turns, ['source', 'cluster', 'source', 'cluster']);
  using root = await bed.root('cluster');
  await writers.assertKept(root);
  await stack.until('the end of the migration', ({ migration }) => migration === undefined);
});
