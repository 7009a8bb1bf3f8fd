import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, suite, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';

const LIMIT = { timeout: 20_000 };
const DAY_S = 86_400;
const UUID = '11111111-2222-3333-4444-555555555555';
const SCRIPT = join(import.meta.dirname, 'files.sh');
/**
 * The scripts are tested in both shells, because `sh` is dash on Debian, but bash in MySQL's images
 * and on macOS.
 */
const SHELLS = ['dash', 'bash'].filter((shell) => spawnSync(shell, ['-c', ':']).status === 0);

let volume = '';
const inData = (name: string): string => join(volume, 'data', name);
const binlog = (number: string, content: string): void =>
  writeFileSync(inData(`binlog.${number}`), content);
const drop = (number: string): void => rmSync(inData(`binlog.${number}`));
const index = (first: string): void => writeFileSync(inData('binlog.index'), `./binlog.${first}\n`);
const mark = (name: string): void => {
  mkdirSync(inData('#clone'), { recursive: true });
  writeFileSync(inData(`#clone/${name}`), '');
};
const uuid = (): string =>
  /^server-uuid=(\S+)$/m.exec(readFileSync(inData('auto.cnf'), 'utf8'))?.[1] ?? '';
const kept = (): readonly string[] =>
  readdirSync(join(volume, 'binlogs-kept'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8'))
    .sort();

const program = (commands: string): string =>
  `set -u; volume='${volume}'; say() { echo "$*"; }; pause() { sleep "$1"; }; . '${SCRIPT}'
  ${commands}`;

beforeEach(() => {
  volume = temporaryDirectory('holdfast volume-');
  mkdirSync(join(volume, 'data'));
  writeFileSync(inData('auto.cnf'), `[auto]\nserver-uuid=${UUID}\n`);
  writeFileSync(inData('binlog.index'), './binlog.000001\n');
  binlog('000001', 'one');
});

for (const shell of SHELLS) {
  const run = (commands: string): string =>
    execFileSync(shell, ['-c', program(commands)], { encoding: 'utf8', timeout: 15_000 }).trim();
  const keep = (): string => run(`keep_binlogs ${UUID}`);

  suite(`with ${shell}`, LIMIT, () => {
    test('accepts MySQL 8.4 data on a newer release series only if that exact upgrade was requested', () => {
      mkdirSync(inData(''), { recursive: true });
      writeFileSync(join(volume, 'series'), '8.4\n');
      writeFileSync(join(volume, 'upgrade'), '8.4 9.7\n');
      assert.equal(run('incompatible_version 9.7.4'), '');
      assert.equal(run('incompatible_version 9.8.0').trim(), '8.4');
      writeFileSync(join(volume, 'series'), '9.7\n');
      assert.equal(run('incompatible_version 8.4.2').trim(), '9.7');
    });

    test('detects that a data directory belongs to another MySQL release series, such as 8.4 versus 9.7', () => {
      const found = (): string => run('incompatible_version 9.7.4');
      const history = (...versions: readonly string[]): void =>
        writeFileSync(
          inData('mysql_upgrade_history'),
          JSON.stringify({ upgrade_history: versions.map((version) => ({ version })) }),
        );
      assert.equal(found(), '');
      history('8.4.3', '9.7.1');
      assert.equal(found(), '');
      history('8.4.3');
      assert.equal(found(), '8.4.3');
      writeFileSync(inData('mysql_upgrade_history'), '{');
      assert.equal(found(), '');
      writeFileSync(join(volume, 'series'), '9.70\n');
      assert.equal(found(), '9.70');
      rmSync(join(volume, 'data'), { recursive: true });
      assert.equal(found(), '');
    });

    test('keep_binlogs creates one hard link per binlog, and reports no extra disk use while the original file exists', () => {
      assert.equal(keep(), '');
      assert.equal(keep(), '');
      assert.deepEqual(readdirSync(join(volume, 'binlogs-kept', UUID)), ['binlog.000001']);
    });

    test('a binlog that is deleted other than by a purge, as in a CLONE, is preserved through a hard link for one week', () => {
      keep();
      drop('000001');
      const now = Math.floor(Date.now() / 1000);
      const keepAt = (time: number): string =>
        run(`date() { echo ${time}; }; keep_binlogs ${UUID}`);
      assert.equal(
        keepAt(now + 6 * DAY_S),
        'retains binary logs from before a rewind or re-seed for one week (files: 1, bytes: 3)',
      );
      assert.equal(keepAt(now + 8 * DAY_S), '');
      assert.deepEqual(readdirSync(join(volume, 'binlogs-kept')), []);
    });

    test('links, purges and expires any number of binlogs with the same few processes', () => {
      const numbers = Array.from({ length: 50 }, (_, n) => String(n + 2).padStart(6, '0'));
      for (const number of numbers) binlog(number, number);
      const counting = ['ln', 'rm', 'stat', 'touch']
        .map((name) => `${name}() { echo ${name} >>"$volume/calls"; command ${name} "$@"; }`)
        .join('; ');
      run(`${counting}; keep_binlogs ${UUID}`);
      assert.equal(kept().length, 51);
      index('000022');
      run(`${counting}; drop_purged_binlogs`);
      assert.deepEqual(kept(), ['', ...numbers.slice(20)]);
      for (const number of numbers) drop(number);
      run(`${counting}; date() { echo 9999999999; }; drop_old_binlogs`);
      assert.deepEqual(kept(), ['']);
      assert.equal(readFileSync(join(volume, 'calls'), 'utf8'), 'ln\nstat\nrm\ntouch\nstat\nrm\n');
    });

    test('the hard links that preserve binlogs are removed after a purge, and a later binlog reset still results in a new server_uuid', () => {
      binlog('000002', 'two');
      keep();
      binlog('000003', 'three');
      index('000003');
      drop('000001');
      drop('000002');
      run('drop_purged_binlogs; renew_identity');
      assert.deepEqual(kept(), ['']);
      assert.equal(uuid(), UUID);
      drop('000003');
      binlog('000001', 'another');
      index('000001');
      run('renew_identity');
      assert.notEqual(uuid(), UUID);
    });

    test("hard links preserve a member's old binlogs during a CLONE, and remain when binlogs written after the CLONE are purged", () => {
      binlog('000002', 'two');
      keep();
      drop('000001');
      run('drop_purged_binlogs');
      drop('000002');
      rmSync(inData('binlog.index'));
      run('drop_purged_binlogs');
      binlog('000002', 'another');
      index('000002');
      run('drop_purged_binlogs');
      assert.deepEqual(kept(), ['one', 'two']);
    });

    test('a member keeps its server_uuid when its oldest binlogs are purged', () => {
      run(`renew_identity; keep_binlogs ${UUID}`);
      binlog('000002', 'two');
      run(`renew_identity; keep_binlogs ${UUID}`);
      drop('000001');
      binlog('000003', 'three');
      run('renew_identity');
      assert.equal(uuid(), UUID);
    });

    test("reissued-gtid: after a CLONE replaces a member's data, the member gets a new server_uuid and keeps its old binlogs", () => {
      keep();
      drop('000001');
      mark('#status_fix');
      const output = run('renew_identity; keep_binlogs "$(server_uuid)"');
      assert.match(output, /^has a new data directory, so it gets a new server_uuid$/m);
      assert.notEqual(uuid(), UUID);
      assert.match(uuid(), /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
      assert.deepEqual(kept(), ['one']);
    });

    test('a member gets a new server_uuid exactly once if a failed CLONE replaced its binlogs without leaving a CLONE status file', () => {
      keep();
      drop('000001');
      binlog('000001', 'another');
      run('renew_identity; keep_binlogs "$(server_uuid)"');
      const renewed = uuid();
      assert.notEqual(renewed, UUID);
      assert.deepEqual(kept(), ['another', 'one']);
      run('renew_identity');
      assert.equal(uuid(), renewed);
    });

    test('renews server_uuid when binlog numbers restart at a lower value, which indicates a CLONE', () => {
      renameSync(inData('binlog.000001'), inData('binlog.000009'));
      keep();
      drop('000009');
      binlog('000001', 'another');
      run('renew_identity');
      assert.notEqual(uuid(), UUID);
    });

    test('a new data directory gets its first server_uuid without a log message', () => {
      rmSync(inData('auto.cnf'));
      assert.equal(run('renew_identity'), '');
      assert.match(uuid(), /^[0-9a-f-]{36}$/);
    });

    test('moves the data directory aside after an interrupted CLONE, but not after a complete CLONE', () => {
      run('put_broken_data_aside');
      mark('#status_fix');
      run('put_broken_data_aside');
      assert.ok(existsSync(inData('auto.cnf')));
      mark('#status_error');
      assert.equal(
        run('put_broken_data_aside'),
        'a CLONE was interrupted; discarding the incomplete data',
      );
      assert.ok(!existsSync(join(volume, 'data')));
      assert.ok(existsSync(join(volume, 'partial', 'auto.cnf')));
      assert.deepEqual(kept(), ['one']);
    });

    test('half-cloned: after a CLONE, mysqld first starts without networking, and immediately runs RESTART', () => {
      const start = 'prepare_start "$volume/statement" && printf "%s" "$more"';
      assert.equal(run(start), '');
      mark('#status_fix');
      const relayLogs = ['relay.000001', 'relay.index', 'relay-epoch.000002', 'relay-epoch.index'];
      for (const name of [...relayLogs, 'relayed']) writeFileSync(inData(name), '');
      assert.deepEqual(run(start).split('\n'), [
        'has a new data directory, so it gets a new server_uuid',
        '--skip-networking',
        `--init-file=${volume}/statement`,
        `--pid-file=${inData('first-start.pid')}`,
        '--replicate-same-server-id=OFF',
      ]);
      assert.equal(readFileSync(join(volume, 'statement'), 'utf8'), 'RESTART;\n');
      const left = [...relayLogs, 'relayed'].filter((name) => existsSync(inData(name)));
      assert.deepEqual(left, ['relayed']);
      run('put_broken_data_aside');
      assert.ok(existsSync(join(volume, 'partial', 'first-start.pid')));
    });

    test('rebuilds a relay log index that a power loss has emptied, and no other', () => {
      const indexAfterStart = (name: string, content: string): string => {
        rmSync(inData('relay.index'), { force: true });
        writeFileSync(inData(name), content);
        run('prepare_start "$volume/statement"');
        return readFileSync(inData('relay.index'), 'utf8');
      };
      for (const name of ['relay.999999', 'relay.1000000']) writeFileSync(inData(name), 'events');
      const rebuilt = './relay.999999\n./relay.1000000\n';
      assert.equal(indexAfterStart('relay.index', './relay.1000000\n'), './relay.1000000\n');
      assert.equal(indexAfterStart('relay.index', ''), rebuilt);
      assert.equal(indexAfterStart('relay.index', '\0\0\0'), rebuilt);
      assert.equal(indexAfterStart('relay.index_crash_safe', ''), rebuilt);
    });

    test('adds a relay log only if the newest one with transactions reuses an XA ID', () => {
      const indexAfterStart = (...statements: readonly string[]): string => {
        // The size of the first event is at offset 13.
        const head = `${'x'.repeat(13)}\x13\0\0\0`.padEnd(2000, 'x');
        writeFileSync(inData('relay.000008'), head + statements.join('\0'));
        writeFileSync(inData('relay.000009'), 'headers');
        writeFileSync(inData('relay.index'), './relay.000008\n./relay.000009\n');
        run('prepare_start "$volume/statement"');
        return readFileSync(inData('relay.index'), 'utf8');
      };
      const first = "XA COMMIT X'61',X'',1";
      assert.equal(
        indexAfterStart(first, "XA COMMIT X'62',X'',1"),
        './relay.000008\n./relay.000009\n',
      );
      // The checksum after a statement can begin with a digit.
      assert.equal(
        indexAfterStart(first, "XA ROLLBACK X'61',X'',17"),
        './relay.000008\n./relay.000009\n./relay.000010\n',
      );
      assert.equal(readFileSync(inData('relay.000010')).length, 67);
    });

    test('reserves the number that precedes the newest relay log, and never lowers it', () => {
      for (const name of ['relay.000008', 'relay.000010', 'relay.000008']) {
        writeFileSync(inData(name), 'events');
        writeFileSync(inData('relay.index'), `./${name}\n`);
        run('prepare_start "$volume/statement"');
      }
      const logs = readdirSync(inData('')).filter((name) => /^relay\.\d/.test(name));
      assert.deepEqual(logs.sort(), ['relay.0000009', 'relay.000008', 'relay.000010']);
    });

    test('a MySQL pod waits to start until all processes of earlier pods on its volume have exited', async (t) => {
      // The background `sleep` stands in for mysqld: it outlives the script, and holds the named
      // pipe that marks the volume as in use.
      const first = begin(
        t,
        `POD_UID=first
        hold_pipe && wait_for_others && { sleep 60 & } && echo "in $!"; exec sleep 60`,
      );
      const child = Number((await lineOf(first)).split(' ')[1]);
      t.after(() => spawnSync('kill', ['-9', String(child)]));
      const second = begin(t, 'POD_UID=second; hold_pipe && wait_for_others; echo in');
      assert.equal(await lineOf(second), 'waiting: an earlier pod still uses this volume');
      const entered = lineOf(second);
      first.kill('SIGKILL');
      await once(first, 'exit');
      assert.equal(await Promise.race([entered, sleep(500, 'still waiting')]), 'still waiting');
      process.kill(child, 'SIGKILL');
      assert.equal(await entered, 'in');
      assert.ok(!existsSync(join(volume, 'alive', 'first')));
    });
  });

  function begin(t: TestContext, commands: string): ChildProcess {
    const child = spawn(shell, ['-c', program(commands)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.after(() => child.kill('SIGKILL'));
    return child;
  }
}

/** Waits for the next non-empty output of a script. */
async function lineOf(child: ChildProcess): Promise<string> {
  for (;;) {
    const [chunk] = (await once(child.stdout ?? child, 'data')) as [Buffer];
    const text = chunk.toString().trim();
    if (text !== '') return text;
  }
}
