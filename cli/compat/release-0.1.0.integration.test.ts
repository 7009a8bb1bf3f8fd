import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import {
  checkOut,
  manifestsIn,
  missingFields,
  openWorkspace,
  requiring,
} from '../../testing/releases/release.ts';

const COMMIT = 'beffd0c';

/** A user's script. It runs unchanged in the checkouts of both releases. */
const SCRIPT = `set -e
npm run -s operator -- pause --data "$DATA"
npm run -s status --json -- --data "$DATA" > "$OUT-status.json"
npm run -s operator -- resume --data "$DATA"
npm run -s mysql -- --data "$DATA" -n -Ne 'SELECT 6 * 7' > "$OUT-mysql.txt"
npm run -s drill -- operator-kill --here --data "$DATA" --slack 50 --out "$OUT" --json "$OUT-drill.json"
`;

test(
  'the current release runs a shell script written for 0.1.0, and opens a data directory created by 0.1.0',
  requiring(COMMIT),
  async (t) => {
    const release = await checkOut(COMMIT);
    const main = join(release, 'local/main.ts');
    const { directory, env, start, healthy, post, rows } = await openWorkspace(t);
    const data = join(directory, 'data');
    const runScript = (cwd: string, name: string) =>
      run(['sh', '-c', SCRIPT], { cwd, env: { ...env, DATA: data, OUT: join(directory, name) } });
    const output = (name: string): string => readFileSync(join(directory, name), 'utf8');

    await start(data, main);
    await healthy();
    await run(['npm', 'run', 'seed', '--', '--rows', '150', '--data', data], { cwd: release });
    const created = await post('1 Größe Street');
    assert.equal(created.status, 201);
    await runScript(release, 'old');
    const before = await rows();
    assert.equal(before.length, 151);

    await start(data);
    await healthy();
    assert.deepEqual(await rows(), before);
    assert.deepEqual(await post('1 Größe Street'), created);
    assert.equal((await post('2 Main Street')).status, 201);
    const { stdout, stderr } = await runScript(ROOT, 'new');
    assert.match(
      stderr,
      /^Warning: "npm run operator" is deprecated\. Use "npx holdfast pause"\.$/m,
    );
    assert.doesNotMatch(stdout, /deprecated/);
    assert.equal(output('new-mysql.txt'), '42\n');
    assert.match(output('new-status.json'), /"paused": true/);
    assert.deepEqual(missingFields(output('old-status.json'), output('new-status.json')), []);
    assert.deepEqual(missingFields(output('old-drill.json'), output('new-drill.json')), []);
  },
);

test(
  'npm run synth accepts a settings file of 0.1.0, and an output directory that 0.1.0 has written',
  requiring(COMMIT),
  async () => {
    const directory = temporaryDirectory('holdfast-release-');
    const file = join(directory, 'settings.yaml');
    const out = join(directory, 'dist');
    const release = await checkOut(COMMIT);
    // Build the settings file from the defaults in 0.1.0's own code, so that it covers every setting.
    const print =
      "import('./charts-ts/settings.ts').then((m) => console.log(JSON.stringify(m.DEFAULTS)))";
    writeFileSync(file, (await run([process.execPath, '-e', print], { cwd: release })).stdout);
    const synth = ['npm', 'run', '-s', 'synth', '--', '--settings', file, '--out', out];
    const command = [...synth, '--set', 'namespace=shop'];
    await run(command, { cwd: release });
    const { stderr } = await run(command, { cwd: ROOT });
    for (const name of ['mysql.members', 'mysql.syncRelayLog', 'redis.servers', 'edge.hostPorts']) {
      assert.ok(stderr.includes(name), `a warning about ${name} in: ${stderr}`);
    }
    const manifests = manifestsIn(out);
    assert.match(manifests, /^ {2}namespace: shop$/m);
    assert.match(manifests, /sync_relay_log = 1\b/);
    assert.doesNotMatch(manifests, /sync_relay_log = 10000/);
  },
);
