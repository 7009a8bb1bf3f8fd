import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { DiskFaults } from '../../../drills/harness/disk-faults.ts';
import { missingForPreload } from '../../../drills/harness/preload.ts';
import { STRICT, waitFor } from '../../../drills/harness/wait.ts';
import { startCluster } from '../../../testing/harness/cluster.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { openReplication, value } from '../../../testing/harness/replication.ts';
import { slowTest } from '../../../testing/tiers.ts';
import type { SyncProxyReport } from '../../mysql/sync-proxy.ts';
import { makeAuthority, makeCertificate } from '../../security/certificate.ts';

const missing = missingForPreload();
const OPTIONS = { timeout: 170_000, skip: missing !== undefined && `requires ${missing}` };
const SLOW_SYNC = { member: 'mysql-1', programs: ['sync proxy'], operations: ['sync'] } as const;
/** A commit with a single event. */
const COMMIT = 'FLUSH OPTIMIZER_COSTS';
const HEARTBEATS = `SELECT COUNT_RECEIVED_HEARTBEATS FROM performance_schema.replication_connection_status
  WHERE CHANNEL_NAME = ''`;

const syncsOf = async (port: number): Promise<number> =>
  ((await (await fetch(`http://127.0.0.1:${port}/status`)).json()) as SyncProxyReport).syncs;

async function writeCertificates(directory: string) {
  const authority = await makeAuthority();
  const { certificate, key } = await makeCertificate(authority, { names: ['localhost'], days: 1 });
  const write = (name: string, pem: string): string => {
    writeFileSync(join(directory, name), pem);
    return join(directory, name);
  };
  return {
    ca: write('ca.crt', authority.certificate),
    certificate: write('tls.crt', certificate),
    key: write('tls.key', key),
  };
}

/** @param commits enough for acknowledgments that fill several reads of 64 KiB */
async function commitBesideBacklog(t: TestContext, channel: string, commits: number) {
  const directory = temporaryDirectory('acknowledgments-');
  const disk = await DiskFaults.build(directory);
  Object.assign(process.env, disk.env);
  const cluster = await startCluster(3, { tls: await writeCertificates(directory) });
  t.after(() => cluster.stop());
  await openReplication(cluster.members);
  const { port } = cluster.proxies[1] ?? assert.fail();
  for (const name of ['mysql-1', 'mysql-2'])
    await cluster.member(name).run('STOP REPLICA SQL_THREAD', 'SET GLOBAL sync_relay_log = 0');
  using slow = await cluster.member('mysql-1').connect('operator');
  await slow.query('STOP REPLICA');
  await slow.query(`CHANGE REPLICATION SOURCE TO SOURCE_PORT = ${port + 1}, ${channel}`);
  await slow.query('START REPLICA IO_THREAD');
  using primary = await cluster.member('mysql-0').connect('operator');
  // MySQL stops waiting for the rest of an acknowledgment after 30 s.
  const commit = () => primary.query({ sql: COMMIT, timeout: 15_000 });
  await waitFor(
    'a heartbeat through the proxy',
    async () => (await value<number>(slow, HEARTBEATS)) > 0,
  );

  let hang = disk.add({ ...SLOW_SYNC, delayMs: Infinity });
  t.after(() => hang.remove());
  for (let done = 0; done < commits; done += 1) await commit();
  assert.notEqual(hang.matches(), 0);
  for (let syncs = 0; syncs < 3; syncs += 1) {
    // Let the hung sync finish, and make the next one hang.
    using delay = disk.add({ ...SLOW_SYNC, delayMs: 500 });
    const before = await syncsOf(port);
    hang.remove();
    await waitFor('a sync', async () => (await syncsOf(port)) > before, STRICT);
    hang = disk.add({ ...SLOW_SYNC, delayMs: Infinity });
    delay.remove();
    for (let done = 0; done < 20; done += 1) await commit();
  }
}

const NAME = "commits continue while one replica's backlog of acknowledgments waits for syncs";
test(`TLS: ${NAME}`, OPTIONS, (t) => commitBesideBacklog(t, 'SOURCE_SSL = 1', 5000));
slowTest(`plaintext: ${NAME}`, OPTIONS, (t) => commitBesideBacklog(t, 'SOURCE_SSL = 0', 9000));
slowTest(`compressed: ${NAME}`, OPTIONS, (t) =>
  commitBesideBacklog(t, "SOURCE_COMPRESSION_ALGORITHMS = 'zstd'", 7000),
);
