import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { after, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Disks } from '../../../drills/harness/disks.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { STRICT, waitFor } from '../../../drills/harness/wait.ts';
import { startGuardian } from '../../../testing/harness/process.ts';
import { failSyncs, NEEDS_STRACE, strace, SYNC_CALLS } from '../../../testing/harness/strace.ts';
import { startProxy } from '../../../testing/harness/sync-proxy.ts';
import type { SyncProxyReport } from '../../mysql/sync-proxy.ts';
import { run } from '../../system/run.ts';

/* The proxy between two sockets. operator/testing/group-sync.integration.test.ts runs it with MySQL. */

const TRACED = { skip: NEEDS_STRACE };
const host = '127.0.0.1';
const guardian = startGuardian('sync-proxy');
const dataDir = join(guardian.directory, 'data');
const ports = await freePorts(3);
const members = ports.map((port, at) => ({ name: `mysql-${at}`, host, port, adminPort: 1 }));
const server = createServer().listen(ports[1], host);
const proxy = await startProxy(guardian, { name: 'mysql-0', dataDir }, members);
after(() => guardian.end());
after(() => server.close());

const append = (file: string) => appendFileSync(join(dataDir, file), 'event');
function list(...files: string[]) {
  writeFileSync(join(dataDir, 'new.index'), files.map((file) => `./${file}\n`).join(''));
  renameSync(join(dataDir, 'new.index'), join(dataDir, 'relay.index'));
}
const report = async () =>
  (await (await fetch(`http://${host}:${proxy.port}/status`)).json()) as SyncProxyReport;

function createLogs(...files: string[]) {
  rmSync(dataDir, { recursive: true, force: true });
  mkdirSync(dataDir);
  for (const file of files) append(file);
  list(...files);
}

async function open(t: TestContext) {
  const replica = connect({ host, port: proxy.port + 1, noDelay: true }).on('error', () => {});
  t.after(() => replica.destroy());
  const [source] = (await once(server, 'connection')) as [Socket];
  const acknowledge = async () => {
    replica.write('ACK');
    await once(source, 'data');
  };
  return { replica, source, acknowledge };
}

const traceWithDelay = (delayMs: number) =>
  strace(proxy.process.pid, [
    '-y',
    `--trace=${SYNC_CALLS},write`,
    `--inject=${SYNC_CALLS}:delay_enter=${delayMs * 1000}`,
  ]);

/** The files that the proxy syncs for an acknowledgment. Fails if a sync ends after forwarding. */
async function syncedFor(acknowledge: () => Promise<void>) {
  await using trace = await traceWithDelay(10);
  await acknowledge();
  const [before = '', later] = (await trace.stop()).split('"ACK"');
  assert.doesNotMatch(later ?? assert.fail(before), /sync(\(| resumed)/);
  const files = [...before.matchAll(/sync\(\d+<.*?([^/>]+)>/g)].map(([, file = '']) => file);
  return files.sort().join(' ');
}

test('syncs exactly the files that may be dirty before it forwards bytes', TRACED, async (t) => {
  createLogs('relay.1', 'relay.2');
  const { acknowledge } = await open(t);
  assert.equal(await syncedFor(acknowledge), 'data relay.1 relay.2 relay.index');
  assert.equal(await syncedFor(acknowledge), '');
  append('relay.2');
  assert.equal(await syncedFor(acknowledge), 'relay.2');
  for (const file of ['relay.2', 'relay.3', 'relay.4']) append(file);
  list('relay.2', 'relay.3', 'relay.4');
  assert.equal(await syncedFor(acknowledge), 'data relay.2 relay.3 relay.4 relay.index');
  append('relay.6');
  list('relay.5', 'relay.6');
  assert.equal(await syncedFor(acknowledge), 'data relay.6 relay.index', 'relay.5 is purged');
});

test('syncs all 100 relay logs of a lagging replica', TRACED, async (t) => {
  createLogs(...Array.from({ length: 100 }, (_, at) => `relay.${at}`));
  const { acknowledge } = await open(t);
  assert.equal(new Set((await syncedFor(acknowledge)).split(' ')).size, 102);
});

test('bytes that arrive during a sync wait for the next one', TRACED, async (t) => {
  createLogs('relay.1');
  const { replica, source, acknowledge } = await open(t);
  await acknowledge();
  await using trace = await traceWithDelay(300);
  let forwarded = '';
  source.on('data', (bytes) => (forwarded += bytes.toString()));
  append('relay.1');
  replica.write('A');
  await waitFor('the first sync', () => trace.output().includes('fdatasync('), STRICT);
  append('relay.1');
  replica.write('B');
  await waitFor('both bytes', () => forwarded === 'AB', STRICT);
  const calls = (await trace.stop()).match(/fdatasync\(|"[AB]+"/g);
  assert.deepEqual(calls, ['fdatasync(', '"A"', 'fdatasync(', '"B"']);
});

test('holds bytes while mysqld replaces the index', async (t) => {
  createLogs('relay.1');
  const { acknowledge } = await open(t);
  rmSync(join(dataDir, 'relay.index'));
  const forwarded = acknowledge();
  assert.equal(await Promise.race([forwarded, sleep(100, 'held')]), 'held');
  list('relay.1');
  await forwarded;
});

test(
  'after a failed sync, forwards nothing until that file is purged, even after a restart',
  TRACED,
  async (t) => {
    const forwarded = async () => {
      const { replica, source } = await open(t);
      replica.write('ACK');
      return text(source);
    };
    createLogs('relay.1');
    await using failing = await failSyncs(proxy.process.pid);
    assert.equal(await forwarded(), '');
    await failing.stop();
    assert.equal(await forwarded(), '');
    await proxy.process.kill('SIGKILL');
    await waitFor('the restart', async () => (await report()).syncs === 0);
    assert.equal(await forwarded(), '');
    assert.match((await report()).syncError ?? '', /^syncing relay\.1 failed: EIO/);
    createLogs('relay.2');
    await (await open(t)).acknowledge();
    assert.equal((await report()).syncError, null);
  },
);

const missing = Disks.missingPrerequisite();

test(
  'forwards nothing after a failed write whose error another process has consumed',
  { skip: missing !== undefined && `requires ${missing}` },
  async (t) => {
    // The disk's image is a sparse file on a small file system. While that is full, writes fail.
    const backing = join(guardian.directory, 'backing');
    mkdirSync(backing);
    await using mounts = new AsyncDisposableStack();
    const mount = async (at: string, ...options: string[]) => {
      await run(['mount', ...options, at]);
      mounts.defer(async () => void (await run(['umount', '--lazy', at])));
    };
    await mount(backing, '-t', 'tmpfs', '-o', 'size=16M', 'tmpfs');
    const [image, filler] = [join(backing, 'image'), join(backing, 'filler')];
    await run(['mkfs.ext4', '-q', '-b', '4096', '-O', '^has_journal', image, '64M']);
    createLogs();
    await mount(dataDir, '-o', 'loop,dioread_lock,nodelalloc', image);
    const write = () =>
      appendFileSync(join(dataDir, 'relay.7'), randomBytes(300_000), { flush: true });
    write();
    list('relay.7');
    const first = await open(t);
    await first.acknowledge();
    first.replica.destroy();
    assert.throws(() => writeFileSync(filler, Buffer.alloc(2 ** 24)), { code: 'ENOSPC' });
    assert.throws(() => [write(), write()], { syscall: 'fsync' });
    rmSync(filler);
    write();
    const { replica, source } = await open(t);
    replica.write('ACK');
    await Promise.race([text(source), once(source, 'data').then(() => assert.fail('forwarded'))]);
    assert.match((await report()).syncError ?? '', /^syncing relay\.7 failed: the disk lacks/);
  },
);

test('passes backpressure to the source, and delivers all its bytes before closing', async (t) => {
  const { replica, source } = await open(t);
  const sent = randomBytes(128 * 1024 * 1024);
  source.end(sent);
  await sleep(300);
  assert.equal(source.writableFinished, false);
  assert.ok(sent.equals(await buffer(replica)));
});

test('closes the connection if the source refuses it', async () => {
  assert.equal(await text(connect({ host, port: proxy.port + 2 })), '');
});

test('after SIGTERM, forwards until the replica disconnects', async (t) => {
  createLogs('relay.1');
  const { replica, acknowledge } = await open(t);
  const { pid, ended } = proxy.process;
  process.kill(pid, 'SIGTERM');
  await waitFor('the signal', async () => (await report()).isStopping, STRICT);
  await acknowledge();
  replica.destroy();
  assert.deepEqual(await ended, [0, null]);
});
