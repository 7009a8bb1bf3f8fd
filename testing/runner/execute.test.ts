import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { execute, type Options } from './execute.ts';
import type { Job } from './jobs.ts';

async function run(scripts: Record<string, string>, options: Partial<Options> = {}) {
  const jobs = Object.entries(scripts).map(([name, script]): Job => ({
    name,
    argv: [process.execPath, '-e', script],
    needs: 'nothing',
  }));
  const lines: string[] = [];
  const passed = await execute(jobs, {
    width: 2,
    logDirectory: temporaryDirectory('holdfast-runner-'),
    bail: false,
    signal: new AbortController().signal,
    print: (line) => void lines.push(line),
    ...options,
  });
  return { passed, output: lines.join('\n') };
}

const FAILS = 'console.error("the cause"); process.exit(1)';
const HANGS = 'setInterval(() => {}, 1000)';

test('a job that fails or is killed does not pass, and its output comes last', async () => {
  const { passed, output } = await run({ a: FAILS, b: 'process.kill(process.pid, 9)', c: '0' });
  assert.deepEqual([...passed.keys()], ['c']);
  assert.match(output, /Failures:.*the cause.*1 passed, 2 failed\.$/s);
});

test("one job's long output does not push another's error out of the last lines", async () => {
  const failing = (message) => `const { test } = require('node:test');
    for (let n = 0; n < 20; n += 1) test('t', () => assert.fail('${message} ' + n))`;
  const { output } = await run({ a: failing('alpha'), b: failing('beta') });
  const end = output.split('\n').slice(-40).join('\n');
  assert.match(end, /alpha 0/);
  assert.match(end, /beta 0/);
});

test('with bail, the first failure ends the other jobs', async () => {
  const { output } = await run({ a: HANGS, b: HANGS, c: FAILS, d: '0' }, { bail: true });
  assert.match(output, /0 passed, 1 failed, 3 not run\.$/);
});

test('an interruption names the job that was running', async () => {
  const { output } = await run({ hung: HANGS }, { signal: AbortSignal.timeout(500) });
  assert.match(output, /✖ \[1\/1] hung/);
});

test("the CPU time includes a job's child processes", async () => {
  const busy = 'while (process.cpuUsage().user < 4e5);';
  const { passed } = await run({
    a: `child_process.execFileSync(process.execPath, ['-e', '${busy}'])`,
  });
  assert.ok((passed.get('a')?.cpuSeconds ?? 0) >= 0.4);
});
