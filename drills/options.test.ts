import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { chosen } from './command.ts';
import { runCli } from './harness/cli.ts';
import { CLUSTER_SCENARIOS } from './kubernetes/scenarios.ts';
import { clusterIn } from './options.ts';
import { SCENARIOS } from './scenarios.ts';

const ROOT = join(import.meta.dirname, '..');
const OPTIONS = { namespace: 'holdfast', url: 'http://127.0.0.1:8000,http://127.0.0.1:8001' };

test('drills run in the order in which the command line lists them', () => {
  const names = ['koa-kill', 'mysql-primary-kill'];
  assert.deepEqual(
    chosen(names, SCENARIOS, 'drill').map(({ name }) => name),
    names,
  );
  assert.deepEqual(
    chosen(['all'], SCENARIOS, 'drill'),
    SCENARIOS.filter(({ name }) => !/^(virtual-ip-saturated$|cpu-shortage|gateway-)/.test(name)),
  );
  assert.throws(() => chosen(['koa-kil'], SCENARIOS, 'drill'), {
    name: 'UsageError',
    message: 'Unknown drill "koa-kil". Run npx holdfast drill for the list.',
  });
  assert.throws(() => chosen(['page'], [], 'case'), {
    message: 'Unknown case "page". Run npm run bench for the list.',
  });
});

test('a Kubernetes drill takes its URLs from --url, and the commands that kill and start nodes from environment variables', () => {
  const urls = ['http://127.0.0.1:8000', 'http://127.0.0.1:8001'];
  assert.deepEqual(clusterIn(OPTIONS, {}), { namespace: 'holdfast', urls, commands: {} });
  const { commands } = clusterIn(OPTIONS, {
    HOLDFAST_NODE_KILL: 'off {node}',
    HOLDFAST_NODE_START: 'on {node}',
    HOLDFAST_API_STOP: '',
  });
  assert.deepEqual(commands, { 'node-kill': 'off {node}', 'node-start': 'on {node}' });
  assert.throws(
    () => clusterIn({ ...OPTIONS, url: 'localhost:8000' }, {}),
    /--url requires URLs such as .*, separated by commas, not "localhost:8000"\./,
  );
});

test('drill names are unique, and every drill mentioned in the documentation exists', () => {
  const names = [SCENARIOS, CLUSTER_SCENARIOS].map((all) => new Set(all.map(({ name }) => name)));
  assert.deepEqual(
    names.map(({ size }) => size),
    [SCENARIOS.length, CLUSTER_SCENARIOS.length],
  );
  const documents = globSync('{README.md,docs/**/*.md}', { cwd: ROOT })
    .map((file) => readFileSync(join(ROOT, file), 'utf8'))
    .join('\n');
  const named = [...documents.matchAll(/npx holdfast drill ([a-z]+(?:-[a-z]+)*)/g)].map(
    ([, name = '']) => name,
  );
  assert.ok(named.length > 5);
  assert.deepEqual(
    named.filter((name) => !names.some((known) => known.has(name))),
    [],
  );
});

test('an invalid command line exits with code 2', async () => {
  assert.deepEqual(await runCli(['drill', 'nosuch']), {
    code: 2,
    stdout: '',
    stderr:
      'Unknown drill "nosuch". Run npx holdfast drill for the list.\nError code: INVALID_ARGUMENT\n',
  });
  assert.deepEqual(await runCli(['history', 'missing.jsonl']), {
    code: 2,
    stdout: '',
    stderr: 'missing.jsonl: file not found. Drills write their histories to drill-reports/.\n',
  });
});

test('if the --out directory cannot be created, a drill reports the error before injecting any fault', async () => {
  const out = join(process.execPath, 'reports');
  const { code, stderr } = await runCli(['drill', 'koa-kill', '--out', out]);
  assert.equal(code, 1);
  assert.match(stderr, /^Cannot create the --out directory .*: ENOTDIR: .*\. Choose another/);
});
