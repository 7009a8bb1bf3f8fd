import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { testPrograms } from '../../testing/harness/servers.ts';

const UNSHARE =
  '--map-user=1000 --map-group=1000 --keep-caps --net --mount --pid --fork --mount-proc --kill-child'.split(
    ' ',
  );
const ONLY_IPV6 =
  'ip link set lo up && ip address del 127.0.0.1/8 dev lo && ip address add fd00:1::a2b dev lo nodad';

test('the pod scripts work on an IPv6-only network', { timeout: 150_000 }, async (t) => {
  if (spawnSync('unshare', [...UNSHARE, 'sh', '-c', ONLY_IPV6]).status !== 0)
    return t.skip('needs user namespaces, unshare 2.38, ip and a kernel with IPv6');
  const { nginx } = await testPrograms();
  const directory = temporaryDirectory('holdfast-ipv6-');
  const command = nginx.command.map((word) => `'${word}'`).join(' ');
  writeFileSync(join(directory, 'nginx'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  const env = { ...process.env, ...nginx.env, PATH: `${directory}:${process.env['PATH']}` };
  writeFileSync(join(directory, 'resolv.conf'), 'nameserver ::1\n');
  const script = `${ONLY_IPV6} && mount --bind "$3/resolv.conf" /etc/resolv.conf && exec "$@"`;
  const pod = [
    process.execPath,
    join(import.meta.dirname, 'ipv6-pod.ts'),
    directory,
    nginx.version,
  ];

  const { stdout } = await promisify(execFile)(
    'unshare',
    [...UNSHARE, 'sh', '-c', script, 'sh', ...pod],
    { env, signal: t.signal, killSignal: 'SIGKILL' },
  );

  assert.deepEqual(JSON.parse(stdout), {
    hosts: [0, 1, 2].map(
      (index) =>
        `FD00:0001:0000:0000:0000:0000:0000:0A2B mysql-${index}.mysql.holdfast.svc.cluster.local # holdfast`,
    ),
    health: 'ok\n',
    proxied: 'from web',
  });
});
