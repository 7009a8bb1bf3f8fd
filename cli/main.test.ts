import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { before, mock, test } from 'node:test';
import { identify } from '../common/system/processes.ts';
import { EXIT } from '../common/terminal/command.ts';
import { freeConfig } from '../drills/harness/cli.ts';
import { backupPassword, openDataDirectory } from '../platform/local/stack/data-directory.ts';
import { pathsIn } from '../platform/local/stack/layout.ts';
import { writeRecord } from '../platform/local/supervisor/record.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { scopeOf } from './options/target.ts';
import { createProgram, run } from './program.ts';

let directory: string;
before(() => (directory = temporaryDirectory('holdfast-cli-')));
process.stdout.setMaxListeners(0);

type CliResult = readonly [code: number, out: string, error: string];

/** Runs a command in-process, because spawning the CLI would take half a second. */
async function cli(args: readonly string[], env: Record<string, string> = {}): Promise<CliResult> {
  const texts = { stdout: '', stderr: '' };
  const before = { ...process.env };
  Object.assign(process.env, env);
  const mocks = (['stdout', 'stderr'] as const).map((name) => {
    const write = process[name].write.bind(process[name]);
    // Pass Buffer chunks through. They are the test runner's reports, which use the same stream.
    return mock.method(process[name], 'write', (chunk: string | Uint8Array) => {
      if (typeof chunk !== 'string') return write(chunk);
      texts[name] += chunk;
      return true;
    });
  });
  await run(args);
  for (const one of mocks) one.mock.restore();
  for (const name of Object.keys(env)) delete process.env[name];
  Object.assign(process.env, before);
  const code = Number(process.exitCode ?? 0);
  process.exitCode = undefined;
  return [code, texts.stdout, texts.stderr];
}

const here = (...args: readonly string[]): Promise<CliResult> =>
  cli([...args, '--data', directory]);

test('lists all commands on one screen with --help or without a command', async () => {
  const [code, help] = await cli(['--help']);
  assert.equal(code, 0);
  const lines = help.split('\n');
  assert.ok(lines.length <= 24 && lines.every((line) => line.length <= 100), help);
  assert.match(help, /\n\n {2}start +Start .*\n {2}stop .*\n {2}status /);
  for (const word of [...createProgram().commands.map((one) => one.name()), '--data <dir>'])
    assert.match(help, new RegExp(`(?: {2}|, )${word}(?: {2}|,|\\n)`));
  assert.match((await cli(['switchover', '--help']))[1], /^Usage: holdfast switchover .*\[member]/);
  assert.equal((await cli([]))[0], EXIT.usage);
});

/** Invalid command lines, each with the start of its expected error message. */
const INVALID_COMMANDS: readonly (readonly [command: string, error: string])[] = [
  ['stauts', "error: unknown command 'stauts'\n(Did you mean status?)\n(add --help for help)\n"],
  ['status --jsom', "error: unknown option '--jsom'\n(Did you mean --json?)\n"],
  ['status --data', "error: option '--data <dir>' argument missing"],
  [
    'seed --rows 0',
    "error: option '--rows <n>' argument '0' is invalid. Expected a whole number from 1 to 1000",
  ],
  [
    '--target kubernetes reset',
    'holdfast reset does not support Kubernetes. Omit --target kubernetes.\n',
  ],
  [
    'switchover mysql-3',
    "error: command-argument value 'mysql-3' is invalid for argument 'member'. " +
      'Allowed choices are mysql-0, mysql-1, mysql-2.',
  ],
  ['switchover mysql-0 mysql-1', "error: too many arguments for 'switchover'"],
  ['failover', "error: required option '--accept-loss' not specified"],
  ['mysql mysql-1', 'Unexpected argument "mysql-1". holdfast mysql always connects to the primary'],
];

test('rejects invalid commands and options with a usage hint', async () => {
  for (const [command, error] of INVALID_COMMANDS) {
    const [code, out, errorOutput] = await cli(command.split(' '));
    assert.deepEqual([code, out, errorOutput.slice(0, error.length)], [EXIT.usage, '', error]);
  }
});

test('reports all invalid settings, and does not create the data directory', async () => {
  const data = join(directory, 'never');
  const env = { PORT: '0', EDGE_CACHE_SECONDS: 'long' };
  const [code, , error] = await cli(['start', '--data', data], env);
  assert.equal(code, EXIT.usage);
  assert.deepEqual(error.trim().split('\n'), [
    'Invalid configuration:',
    '  edge.cacheSeconds (EDGE_CACHE_SECONDS in the environment): "long" is not valid: expected an integer from 0 to 3600',
    '  local.port (PORT in the environment): "0" is not valid: expected an integer from 1 to 65535',
    'Error code: INVALID_CONFIG',
  ]);
  assert.equal(existsSync(data), false);
});

test('if npm consumes the --data option, the command fails instead of using the default data directory', async () => {
  const env = { npm_lifecycle_event: 'stop', npm_config_data: 'true' };
  const error =
    'npm did not pass --data on to holdfast. Run: npx holdfast stop --data DIR\nError code: INVALID_ARGUMENT\n';
  assert.deepEqual(await cli(['stop'], env), [EXIT.usage, '', error]);
});

test('commands that need a running stack report that it is not running', async () => {
  const sentence = `holdfast is not running with the data directory ${directory}. Start it with npx holdfast start.\n`;
  for (const command of [
    'status',
    'mysql',
    'switchover',
    'pause',
    'failover --accept-loss',
    'seed --rows 1',
  ])
    assert.deepEqual(
      await here(...command.split(' ')),
      [EXIT.notRunning, '', `${sentence}Error code: NOT_RUNNING\n`],
      command,
    );
  assert.deepEqual(await here('stop'), [EXIT.ok, sentence, '']);
  assert.match((await here('logs', 'web-0'))[2], /^There are no logs in /);
  writeFileSync(join(directory, 'logs'), '');
  assert.match(
    (await here('logs', 'web-0'))[2],
    /^Reading the logs in .*logs failed: a file exists where a directory is expected.*\nError code: FILE_ACCESS\n$/,
  );
  rmSync(join(directory, 'logs'));
});

test('reports a missing file or an unreachable cluster in a one-line error', async () => {
  const [code, , error] = await cli(['dashboard', join(directory, 'missing.jsonl')]);
  assert.match(
    error,
    /^Reading the history failed: ENOENT: .+ drill-reports\/\.\nError code: \w+\n$/,
  );
  assert.equal(code, EXIT.failed);
  const env = { KUBECONFIG: join(directory, 'missing') };
  for (const command of [['dashboard'], ['status'], ['passwords', 'change']]) {
    const result = await cli(['--target', 'kubernetes', ...command], env);
    assert.match(
      result[2],
      /^No Kubernetes cluster is configured in .+\nError code: KUBECTL_FAILED\n$/,
    );
    assert.equal(result[0], EXIT.failed);
  }
});

test('prints a short error when the operator does not respond or another server is on its port', async (t) => {
  const data = join(directory, 'alone');
  openDataDirectory(data);
  const { basePort } = await freeConfig();
  const port = basePort + 60;
  const supervisor = identify(process.pid) ?? assert.fail();
  const record = { supervisor, statusPort: basePort + 70, processes: [] };
  writeRecord(join(data, 'supervisor.json'), record);
  assert.deepEqual(await cli(['switchover', '--data', data]), [
    EXIT.failed,
    '',
    `The operator is not responding on port ${port}. It restarts automatically. Retry in a ` +
      'moment, or check npx holdfast logs operator.\nError code: UNAVAILABLE\n',
  ]);
  const server = createServer((socket) =>
    socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello')),
  ).listen(port, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  assert.deepEqual(await cli(['pause', '--data', data]), [
    EXIT.failed,
    '',
    `The response on port ${port} (HTTP 200) is not from an operator of this version. Run ` +
      'npx holdfast stop, then npx holdfast start.\nError code: UNSUPPORTED_VERSION\n',
  ]);
});

test('holdfast reset requires confirmation, and refuses to delete a directory that is not a holdfast data directory', async () => {
  const data = join(directory, 'data');
  const reset = (...args: readonly string[]): Promise<CliResult> =>
    cli(['reset', '--data', data, ...args]);
  openDataDirectory(data);
  const confirmationError =
    `This deletes all data and built-in backups in ${data}. Standard input is not a terminal, ` +
    'so add --yes to confirm.\nError code: CONFIRMATION_REQUIRED\n';
  assert.deepEqual(await reset(), [EXIT.failed, '', confirmationError]);
  assert.equal(existsSync(data), true);
  assert.equal((await reset('--yes'))[0], EXIT.ok);
  assert.equal(existsSync(data), false);
  assert.deepEqual(await reset('--yes'), [
    EXIT.ok,
    `Nothing to delete: ${data} does not exist.\n`,
    '',
  ]);
  openDataDirectory(data);
  const { secrets } = pathsIn(data);
  const { password } = backupPassword(secrets);
  assert.match((await reset('--yes'))[1], /password of the backups/);
  assert.deepEqual(readdirSync(data), ['secrets.json']);
  openDataDirectory(data);
  assert.deepEqual(backupPassword(secrets), { password, isNew: false });
  assert.match((await here('reset', '--yes'))[2], /is not a holdfast data directory, so nothing/);
  assert.equal(existsSync(directory), true);
});

test('holdfast restore accepts an --at time that is not in ISO 8601 format, and fails if --data names a regular file', async () => {
  const file = join(directory, 'a-file');
  writeFileSync(file, 'kept');
  const [code, , error] = await cli(['restore', '--data', file, '--at', '2026-12-25 8:42 UTC']);
  assert.equal(code, 1);
  assert.match(error, /a file exists where a directory is expected.*\nError code: FILE_ACCESS\n$/);
});

test('control characters in logs and in errors are escaped', async () => {
  const data = join(directory, 'escapes');
  mkdirSync(join(data, 'logs'), { recursive: true });
  writeFileSync(join(data, 'logs/mysql-0.log'), 'Table `a\u001b[2J\u009b\u202eé`\tis full\n');
  const [, log] = await cli(['logs', 'mysql-0', '--data', data]);
  assert.equal(log, 'Table `a\\u001b[2J\\u009b\\u202eé`\tis full\n');
  assert.match((await cli(['status', '--data', `${data}\u001b[2J`]))[2], /escapes\\u001b\[2J\. /);
  assert.match((await cli(['a\u001b[2J']))[2], /unknown command 'a\\u001b\[2J'/);
});

const INVITATION = join(directory, 'west.site');

/**
 * Sample values for each command's required arguments, so that the test below can run every
 * command.
 */
const ARGUMENTS: Readonly<Record<string, string>> = {
  seed: '--rows 1',
  'database create': 'shop',
  'database url': 'shop',
  'database rotate': 'shop',
  'account create': 'ann --role admin',
  'account url': 'ann',
  'account rotate': 'ann',
  'account drop': 'ann',
  import: 'dump.sql',
  'migrate check': 'mysql://ann@source.invalid/shop',
  'migrate start': 'mysql://ann@source.invalid/shop',
  'migrate recopy': 'shop.sale',
  'site invite': 'west.invalid:3306',
  'site join': INVITATION,
  'site address': 'west.invalid:3306',
  'site promote': '--accept-loss',
  monitoring: 'rules',
  completion: 'bash',
  failover: '--accept-loss',
  'data keep': 'mysql-0',
  'data discard': 'mysql-0',
  kill: 'mysql-0 1',
  'backup changes': '--from 10:00',
  'backup remove': '--cluster 15fdb4b3',
  'restore table': 'shop.sale --at 10:00',
  'restore database': 'shop --at 10:00',
  drill: 'all',
  history: 'drill.jsonl',
};

test('every command either supports --target kubernetes, rejects the option, or warns that the option has no effect', async (t) => {
  const env = { KUBECONFIG: join(directory, 'missing') };
  const site = { id: '', host: 'east.invalid', port: 3306 };
  const secrets = { passwords: {}, ca: '', key: '', logins: [] };
  const invitation = { format: 'holdfast-site-1', source: site, standby: site, secrets };
  writeFileSync(INVITATION, JSON.stringify({ ...invitation, platform: 'kubernetes' }));
  const commands = createProgram().commands.flatMap((command) => [
    { name: command.name(), command },
    ...command.commands.map((one) => ({ name: `${command.name()} ${one.name()}`, command: one })),
  ]);
  for (const { name, command } of commands) {
    const scope = scopeOf(name);
    if (scope === undefined && command.commands.length > 0) continue;
    await t.test(name, async () => {
      assert.ok(scope, `Add ${name} to cli/options/target.ts`);
      const args = `${name} ${ARGUMENTS[name] ?? ''}`.trim().split(' ');
      if (command.options.some(({ long }) => long === '--out'))
        args.push('--out', join(directory, name));
      const where = [
        '--target',
        'kubernetes',
        '-n',
        'elsewhere',
        '--data',
        join(directory, 'none'),
      ];
      const [code, out, error] = await cli([...where, ...args], env);
      if (scope === 'any target') {
        assert.equal(code, EXIT.ok);
        assert.match(error, /^Warning: --target has no effect/m);
      } else if (scope === 'local installation' || scope === 'this machine') {
        assert.equal(code, EXIT.usage);
        assert.match(error, /does not support Kubernetes/);
      } else if (code === EXIT.ok) assert.match(out, /namespace\W+elsewhere/);
      else assert.match(out + error, /No Kubernetes cluster is configured/);
    });
  }
});
