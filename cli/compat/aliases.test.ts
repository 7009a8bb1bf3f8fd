import assert from 'node:assert/strict';
import { test } from 'node:test';
import { translate } from './aliases.ts';
import { withOldFields } from './reports.ts';

const npmRun = (script: string) => ({ npm_package_name: 'holdfast', npm_lifecycle_event: script });

for (const [old, current, more = {}] of [
  ['help', '--help'],
  ['help drill', 'drill --help'],
  ['operator pause --data d', 'pause --data d'],
  ['--data operator operator resume', '--data operator resume'],
  ['operator --data d resume', 'resume --data d'],
  ['drill list', 'drill'],
  ['drill --target kubernetes list', 'drill --target kubernetes'],
  ['drill --minutes 2 chaos', 'chaos --minutes 2'],
  ['drill koa-kill --json r.json', 'drill koa-kill', { reportFile: 'r.json' }],
  ['drill --json results all', 'drill all', { reportFile: 'results' }],
  ['drill --json=koa-kill no-fault', 'drill no-fault', { reportFile: 'koa-kill' }],
  ['chaos --json r.json --seed 2', 'chaos --seed 2', { reportFile: 'r.json' }],
  ['drill --node-kill k node-kill', 'drill node-kill', { env: { HOLDFAST_NODE_KILL: 'k' } }],
  [
    'chaos --node-start a --node-cut=b --node-heal c --node-pause d --node-resume e --api-stop f --api-start g',
    'chaos',
    {
      env: {
        HOLDFAST_NODE_START: 'a',
        HOLDFAST_NODE_CUT: 'b',
        HOLDFAST_NODE_HEAL: 'c',
        HOLDFAST_NODE_PAUSE: 'd',
        HOLDFAST_NODE_RESUME: 'e',
        HOLDFAST_API_STOP: 'f',
        HOLDFAST_API_START: 'g',
      },
    },
  ],
  ['bench list', 'bench'],
  ['bench --load autocannon deep', 'bench deep'],
  ['bench --out list', 'bench all', { reportDirectory: 'list' }],
  ['mysql -n', 'mysql --unbuffered'],
  ['mysql -n -e x', 'mysql --unbuffered -e x'],
  ['mysql -nNe x', 'mysql --unbuffered -Ne x'],
] as const) {
  test(`translates "${old}" to "${current}", with a hint`, async () => {
    const { args, hints, ...rest } = await translate(old.split(' '), {});
    assert.deepEqual([args.join(' '), rest], [current, { env: {}, ...more }]);
    assert.match(hints[0] ?? '', /is deprecated/);
  });
}

for (const line of [
  '--help',
  'logs operator',
  'drill --json koa-kill no-fault',
  'drill no-fault --json node-kill',
  'drill --json koa-kil',
  'drill --out list koa-kill',
  'chaos --json --seed 2',
  'bench',
  'mysql --target kubernetes -n shop -e x',
  '--target kubernetes mysql -nshop',
  'mysql -- -n',
  'completion bash -- help',
]) {
  test(`does not translate "${line}", which is current syntax`, async () => {
    const { args, hints } = await translate(line.split(' '), {});
    assert.deepEqual([args.join(' '), hints], [line, []]);
  });
}

for (const [line, message] of [
  ['operator stop', /requires pause or resume/],
  ['drill node-kill --node-kill', /--node-kill requires a value/],
  ['bench --load ab', /Unknown load generator "ab"/],
  ['bench memory', /"memory" was removed in 0\.2\.0.+"npx holdfast footprint"/],
] as const) {
  test(`rejects the old-style command line "${line}" with a usage error`, () =>
    assert.rejects(translate(line.split(' '), {}), { name: 'UsageError', message }));
}

test('an option such as --json reaches the command even if `npm run` has consumed the option', async () => {
  for (const [line, variable, expected] of [
    ['status', 'npm_config_json', 'status --json'],
    ['logs web-0', 'npm_config_force', 'logs --follow web-0'],
    ['failover', 'npm_config_accept_loss', 'failover --accept-loss'],
  ] as const) {
    const args = line.split(' ');
    const translation = await translate(args, { ...npmRun(args[0] ?? ''), [variable]: 'true' });
    assert.equal(translation.args.join(' '), expected);
  }
});

test('npm run bench runs all benchmarks, as in 0.1.0', async () => {
  assert.deepEqual((await translate(['bench'], npmRun('bench'))).args, ['bench', 'all']);
});

test("prints a deprecation hint when run from holdfast's own npm scripts, but not from another project's", async () => {
  assert.deepEqual((await translate(['operator', 'pause'], npmRun('operator'))).hints, [
    '"npm run operator" is deprecated. Use "npx holdfast pause".',
  ]);
  const env = { ...npmRun('status'), npm_package_name: 'shop' };
  assert.deepEqual((await translate(['status'], env)).hints, []);
});

test('adds the field names of release 0.1.0 to the JSON report of holdfast chaos', () => {
  const sums = {
    rounds: 1,
    requests: 9,
    failed: 0,
    failedOnBroken: 2,
    acknowledgedWrites: 4,
    lost: 0,
    duplicated: 0,
    wrongReads: 0,
    comparedReads: 3,
    longestWriteGapMs: 10,
    slowestWriteMs: 20,
    slowestReadMs: 30,
  };
  const report = {
    passed: false,
    seed: 1,
    sums,
    faults: {},
    operations: {},
    skipped: [],
    complaints: ['a', 'b'],
    changedRows: ['b'],
  };
  assert.deepEqual(withOldFields(report), {
    ...report,
    sums: { ...sums, failedOnVictim: 2 },
    gone: ['b'],
  });
});
