import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { programsOnPath } from '../../../common/servers/programs/installed.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { howToInstall } from './programs.ts';

const PATH = process.env['PATH'];
let directory = '';

beforeEach(() => {
  directory = temporaryDirectory('holdfast-path-');
  process.env['PATH'] = `${directory}:/usr/bin:/bin`;
});
afterEach(() => {
  process.env['PATH'] = PATH;
});

/** Creates a fake program that prints one line, whatever its arguments are. */
function program(name: string, response: string): string {
  const file = join(directory, name);
  writeFileSync(file, `#!/bin/sh\necho '${response}'\n`);
  chmodSync(file, 0o755);
  return file;
}

test('uses a recent enough program from PATH, and reports its version', async () => {
  const file = program(
    'redis-server',
    'Redis server v=7.2.4 sha=00000000:0 malloc=libc bits=64 build=0',
  );
  assert.deepEqual(await programsOnPath('redis', ['redis-server'], undefined), {
    'redis-server': { version: '7.2.4', command: [file], extraArgs: [], env: {} },
  });
});

test('ignores a program on PATH that is too old or is a different product', async () => {
  program('redis-server', 'Redis server v=6.0.16 sha=00000000:0 malloc=libc bits=64 build=0');
  assert.equal(await programsOnPath('redis', ['redis-server'], undefined), undefined);
  program('mysql', 'mysql  Ver 15.1 Distrib 10.11.14-MariaDB, for debian-linux-gnu (x86_64)');
  assert.equal(await programsOnPath('mysql', ['mysql'], undefined), undefined);
});

test('ignores the MySQL on PATH if one of its required binaries is missing', async () => {
  program('mysql', 'mysql  Ver 8.4.6 for Linux on x86_64 (MySQL Community Server - GPL)');
  assert.equal(
    await programsOnPath('mysql', ['mysql', 'mysql-of-another-name'], undefined),
    undefined,
  );
});

test('ignores a program on PATH that cannot be executed', async () => {
  writeFileSync(join(directory, 'redis-server'), '#!/nowhere/sh\n', { mode: 0o755 });
  assert.equal(await programsOnPath('redis', ['redis-server'], undefined), undefined);
});

test('recommends a supported MySQL series, and its versioned Homebrew formula', () => {
  assert.match(
    howToInstall(['mysql', 'redis']),
    /MySQL 8\.4 or 9\.7 .* brew install mysql@8\.4 redis, and add /,
  );
});
