import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';

test('a full disk does not leave a partially written sentinel.conf', () => {
  const directory = temporaryDirectory('holdfast-sentinel-');
  const settings = {
    name: 'sentinel-0',
    port: 1,
    password: 'p',
    servicePassword: 's',
    replicas: [],
    others: [],
    master: { host: '127.0.0.1', port: 2 },
  };
  const script = `
    import { prepareSentinel } from ${JSON.stringify(join(import.meta.dirname, 'start.ts'))};
    const redisServer = { version: '', command: ['redis-server'], extraArgs: [], env: {} };
    const start = ${JSON.stringify({ directory, settings })};
    try { prepareSentinel({ redisServer, ...start }); } catch (error) { console.log(error.code); }`;
  // A file size limit of zero makes every write fail, which simulates a full disk.
  const limited = `trap '' XFSZ; ulimit -f 0; exec "$0" --input-type=module -e "$1"`;
  const { stdout } = spawnSync('sh', ['-c', limited, process.execPath, script], {
    encoding: 'utf8',
  });
  assert.deepEqual([stdout, existsSync(join(directory, 'sentinel.conf'))], ['EFBIG\n', false]);
});
