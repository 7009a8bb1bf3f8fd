import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isAlive } from '../common/system/processes.ts';
import type { DashboardEvent } from '../dashboard/protocol.ts';
import { readRecording } from '../dashboard/server/recording.ts';
import { Visitor } from '../dashboard/testing/visitor.ts';
import { readRecord } from '../platform/local/supervisor/record.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { checkHistory } from './api/history/check.ts';
import { startCli } from './harness/cli.ts';
import { waitFor } from './harness/wait.ts';
import type { Outcome } from './results.ts';

const START_MS = 120_000;

const LIMIT = { timeout: 170_000 };

const hasExit = (news: DashboardEvent): boolean =>
  news.kind === 'log' &&
  news.entries.some(({ code, process }) => code === 'PROCESS_EXITED' && process === 'web-0');

test(
  'holdfast drill starts a temporary stack, and stops that stack on Ctrl-C',
  LIMIT,
  async (t) => {
    const directory = temporaryDirectory('holdfast-drill-test-');
    const options = ['--no-time-limits', '--json', '--out', directory];
    const { child, ended } = startCli(['drill', 'koa-kill', 'operator-kill', ...options]);
    t.after(() => child.kill('SIGTERM'));
    let printed = '';
    child.stderr?.on('data', (text: string) => {
      printed += text;
    });
    const untilPrinted = async (pattern: RegExp): Promise<string> => {
      const isSettled = (): boolean => pattern.test(printed) || child.exitCode !== null;
      await waitFor(String(pattern), isSettled, START_MS);
      assert.equal(child.exitCode, null, printed);
      return pattern.exec(printed)?.[1] ?? '';
    };

    const visitor = await Visitor.at(await untilPrinted(/Dashboard: (http:\S+)/));
    await visitor.heard('log', hasExit, START_MS);
    visitor.leave();
    assert.equal(await untilPrinted(/koa-kill, run 1: (passed|FAILED)/), 'passed', printed);
    await untilPrinted(/operator-kill, run 1 of 1/);
    const dataDir = await untilPrinted(/Starting a stack in (\S+)/);
    const record = readRecord(join(dataDir, 'supervisor.json'));
    assert.ok(record !== undefined && isAlive(record.supervisor), printed);
    child.kill('SIGINT');
    const { code, stdout } = await ended;
    assert.equal(code, 1, printed);
    assert.deepEqual([record.supervisor, ...record.processes].filter(isAlive), []);
    assert.equal(existsSync(dataDir), false, printed);

    const { outcomes, complaints } = JSON.parse(stdout) as {
      readonly outcomes: readonly Outcome[];
      readonly complaints: readonly string[];
    };
    assert.deepEqual(complaints, ['The drill was interrupted.']);
    const [outcome] = outcomes;
    assert.ok(outcome?.kind === 'judged', printed);
    const { evidence, figures, comparedReads } = outcome.verdict;
    assert.deepEqual([outcome.drill, figures.failed], ['koa-kill', 0], printed);
    assert.match(evidence.join('\n'), /^\d+ ms: web-0 was restarted with pid \d+\.$/m);
    assert.ok(figures.acknowledgedWrites > 0 && comparedReads > 0, printed);
    const [, history = ''] = /npx holdfast dashboard (\S+)/.exec(printed) ?? [];
    assert.deepEqual(checkHistory(readFileSync(history, 'utf8')).wrong, [], printed);
    assert.ok(readRecording(history).some(hasExit));
  },
);
