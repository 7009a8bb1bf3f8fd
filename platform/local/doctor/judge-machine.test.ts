import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OperatorView } from '../../../operator/view.ts';
import { operatorView } from '../../../testing/fixtures/views.ts';
import { checkOperator, checkStatus } from '../../doctor/check-status.ts';
import { passes } from '../../doctor/finding.ts';
import { reportLines } from '../../doctor/report.ts';
import { checkMachine } from './judge-machine.ts';
import type { Machine } from './observe-machine.ts';

const GOOD: Machine = {
  platform: 'linux',
  nodeVersion: '24.0.0',
  programs: { value: [{ product: 'mysql', version: '9.7.4' }] },
  downloadable: ['mysql'],
  dataDir: '/data',
  hasData: false,
  directory: { value: [] },
  freeDiskBytes: { value: 9e9 },
  freeMemoryBytes: 8e9,
  openFiles: { value: Infinity },
  kindHost: {
    confinesMysqld: { value: false },
    inotify: { value: { max_user_instances: 512, max_user_watches: 524_288 } },
  },
  stack: { state: 'stopped', ports: { value: [] } },
};

const problems = (change: Partial<Machine>): readonly string[] =>
  checkMachine({ ...GOOD, ...change })
    .findings.filter(({ result }) => result !== 'ok')
    .map(({ result, check }) => `${result} ${check}`);

test('doctor reports a missing program as a warning if holdfast can download it, and as an error otherwise', () => {
  const programs = { value: [{ product: 'mysql' }] } as const;
  assert.deepEqual(problems({}), []);
  assert.deepEqual(problems({ programs }), ['warning programs']);
  assert.deepEqual(problems({ programs, downloadable: ['nginx'] }), ['error programs']);
});

test('doctor warns of an unsupported MySQL series', () => {
  const withMysql = (version: string): readonly string[] =>
    problems({ programs: { value: [{ product: 'mysql', version }] } });
  assert.deepEqual(withMysql('8.4.2'), []);
  assert.deepEqual(withMysql('9.6.0'), ['warning programs']);
  assert.deepEqual(withMysql('10.1.0'), ['warning programs']);
});

test('doctor reports 1 GB of free disk space as an error before the first start, but only as a warning once the stack has data', () => {
  assert.deepEqual(problems({ freeDiskBytes: { value: 1e9 } }), ['error disk']);
  assert.deepEqual(problems({ freeDiskBytes: { value: 1e9 }, hasData: true }), ['warning disk']);
  assert.deepEqual(problems({ freeMemoryBytes: 1e9 }), ['warning memory']);
});

test('doctor warns of an AppArmor profile and inotify limits that would break a kind (Kubernetes in Docker) cluster', () => {
  const inotify = { value: { max_user_instances: 128, max_user_watches: 524_288 } };
  assert.deepEqual(problems({ kindHost: { confinesMysqld: { value: true }, inotify } }), [
    'warning apparmor',
    'warning inotify',
  ]);
});

test('doctor passes despite a warning, but fails if a check could not run', () => {
  assert.equal(passes(checkMachine({ ...GOOD, freeMemoryBytes: 1e9 }).findings), true);
  const report = checkMachine({ ...GOOD, openFiles: { failure: 'no shell\u001b[2J' } });
  assert.equal(passes(report.findings), false);
  assert.match(reportLines(report).join('\n'), /could not run: no shell\\u001b/);
});

test("for an unhealthy cluster, doctor reports the cause and the suggested fix from the operator's diagnosis", () => {
  const judged = (change: Partial<OperatorView>): readonly string[] =>
    checkOperator(operatorView(change))
      .filter(({ result }) => result !== 'ok')
      .map(({ result, cause, remedy }) => `${result}: ${cause} ${remedy}`);
  assert.deepEqual(judged({ situation: 'healthy' }), []);
  assert.deepEqual(
    judged({
      primary: null,
      decision: { situation: 'emptied', reason: 'no data', remedy: 'Restore' },
    }),
    ['error: The cluster is emptied: no data. Restore.'],
  );
  const members = ['8.4.2', '9.7.4'].map((version) => ({
    name: version,
    role: 'replica',
    version,
  }));
  assert.match(judged({ situation: 'healthy', members }).join(), /^warning: .*8\.4 and 9\.7/);
  assert.match(judged({ situation: 'degraded' }).join(), /^warning: The cluster is degraded\./);
  assert.match(
    judged({ situation: 'healthy', paused: true }).join(),
    /^warning: .*holdfast resume/,
  );
});

test('doctor names an unhealthy reader and a lagging or diverged standby, with a remedy', () => {
  const judged = (change: Partial<OperatorView>, ...readers: object[]): string => {
    const operator = operatorView({ situation: 'healthy', ...change });
    const processes = readers.map((row) => ({ name: 'reader-0', kind: 'reader', ...row }));
    return checkStatus({ operator, processes, events: [] })
      .filter(({ result }) => result !== 'ok')
      .map(({ result, cause, remedy }) => `${result}: ${cause} ${remedy}`)
      .join('\n');
  };
  assert.equal(judged({}, { lagSeconds: 3600 }), '');
  assert.match(
    judged({}, { lagSeconds: 3600, isBehind: true }),
    /^warning: reader-0 .* 3600 s\. Look/,
  );
  assert.match(
    judged({}, { problem: 'does not respond' }),
    /^error: reader-0 .*readers\.md#repairs/,
  );
  const site = (role, lagSeconds) => ({
    site: { role, peer: 'west:3306', lagSeconds, problem: null },
  });
  assert.equal(judged(site('standby', 2)), '');
  assert.match(judged(site('standby', 45)), /^warning: .* 45 s behind west:3306\. Check the link/);
  assert.match(judged(site('active', 45)), /^warning: .*west:3306 lags\. Run npx holdfast status/);
  const decision = { kind: 'standby', situation: 'diverged', remedy: 'Run site rejoin' };
  assert.equal(judged({ decision }), 'error: The cluster is diverged. Run site rejoin.');
});
