import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../common/paths.ts';
import { asEnvironment, freeConfig } from '../../drills/harness/cli.ts';
import { killStack } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { type ApiResponse, ask } from './http.ts';

// Follows docs/guides/web-stack.md#add-a-resource in a copy of this checkout: every command and
// every line of code is taken from there.

const LEFT_OUT = /^(?:node_modules|dist|drill-reports|bench\/results|\.(?!oxlintrc).*)$/;
const LIMIT = { timeout: 180_000 };
const GUIDE = readFileSync(join(ROOT, 'docs/guides/web-stack.md'), 'utf8');
const [copy = '', fields = '', line = '', start = '', curl = '', migration = ''] = [
  ...GUIDE.slice(GUIDE.indexOf('## Add a resource')).matchAll(/^```(?:sh|ts)\n(.*?)^```$/gms),
].map(([, block = '']) => block);

const directory = temporaryDirectory('holdfast-booking-');
const isSource = (path: string): boolean => !LEFT_OUT.test(relative(ROOT, path));
cpSync(ROOT, directory, { recursive: true, filter: isSource });
mkdirSync(join(ROOT, '.cache'), { recursive: true });
for (const name of ['node_modules', '.cache']) symlinkSync(join(ROOT, name), join(directory, name));
const config = await freeConfig();
const env = { ...process.env, ...asEnvironment(config) };
const url = `http://127.0.0.1:${config.httpPort}`;
after(() => killStack(join(directory, '.data')));

const shell = (command: string): string =>
  execFileSync('bash', ['-ec', command], {
    cwd: directory,
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
const post = (guest: string): Promise<ApiResponse> =>
  ask(url, '/api/booking', { method: 'POST', body: { date: '2027-05-07', guest } });

test(
  'a resource added by following the guide loses no writes when the primary dies',
  LIMIT,
  async () => {
    shell(copy);
    writeFileSync(join(directory, 'service/booking/fields-and-order.ts'), fields);
    writeFileSync(join(directory, 'service/resources.ts'), line, { flag: 'a' });
    const migrations = join(directory, 'service/migrations.ts');
    const known = readFileSync(migrations, 'utf8');
    writeFileSync(migrations, known.replace('  SCHEMA_UPGRADE,\n', `${migration}$&`));
    shell('node_modules/.bin/tsc -p tsconfig.build.json --noEmit');

    let output = '';
    const stack = spawn('bash', ['-c', start], {
      cwd: directory,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    stack.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    await waitFor('the stack to be ready', () => /^ready in /m.test(output), 90_000);
    const responses = shell(curl.replaceAll('localhost:8000', new URL(url).host));
    const ada = String.raw`\{"id":1,"date":"2027-05-07","guest":"Ada"\}`;
    const expected = String.raw`^HTTP/1\.1 201 .*${ada}HTTP/1\.1 200 .*\[${ada}\]$`;
    assert.match(responses, new RegExp(expected, 's'));

    assert.equal((await post('Ada')).status, 409);

    const over = new AbortController();
    const booked: string[] = [];
    const failed: string[] = [];
    const guests = Array.from({ length: 16 }, async (_, guest) => {
      for (let turn = 0; !over.signal.aborted; turn += 1) {
        const { status, body } = await post(`${guest} ${turn}`);
        if (status === 201) booked.push(`${guest} ${turn}`);
        else failed.push(`${status} ${body}`);
      }
    });
    await sleep(1000);
    const { processes } = JSON.parse(shell('node cli/holdfast.cjs status --json')) as StackStatus;
    const primary = processes.find(({ kind, role }) => kind === 'mysql' && role === 'primary');
    assert.ok(primary?.pid);
    process.kill(primary.pid, 'SIGKILL');
    const before = booked.length;
    await waitFor('bookings on the next primary', () => booked.length > before + 200, 30_000);
    over.abort();
    await Promise.all(guests);
    assert.deepEqual(failed, []);

    const found: string[] = [];
    for (let path: string | undefined = '/api/booking?limit=100'; path !== undefined;) {
      const { body, headers } = await ask(url, path, { headers: { 'cache-control': 'no-cache' } });
      found.push(
        ...(JSON.parse(body) as readonly { readonly guest: string }[]).map(({ guest }) => guest),
      );
      path = /^<([^>]+)>/.exec(String(headers['link']))?.[1];
    }
    assert.deepEqual(found.toSorted(), ['Ada', ...booked].toSorted());
  },
);
