import type { RowDataPacket } from 'mysql2/promise';
import { LOOPBACK } from '../../../common/names.ts';
import { run } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { replicated } from '../large/fill.ts';
import { APPLICATION, createApplication } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Cluster, PeerMember, Topology } from './cluster.ts';
import { ADMIN, startServer } from './stock.ts';

export const TABLE_CHECKSUM = 'pt-table-checksum';

/** Three stock servers with asynchronous replication. */
export async function stockReplicas(testBed: TestBed): Promise<Cluster> {
  const [port = 0, ...others] = await freePorts(3);
  const primary = await startServer(testBed, port);
  const replicas: PeerMember[] = [];
  for (const other of others) {
    const replica = await startServer(testBed, other);
    using session = await replica.root();
    await session.query(
      `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?,
        SOURCE_PASSWORD = ?, SOURCE_AUTO_POSITION = 1`,
      [LOOPBACK, port, ADMIN.user, ADMIN.password],
    );
    await session.query('START REPLICA');
    replicas.push(replica);
  }
  const pids = [primary, ...replicas].map(({ pid }) => pid);
  const topology = { primary, replicas, endpoint: { port, pids: [] }, pids };
  using root = await primary.root();
  return { password: await createApplication(root), healthy: () => Promise.resolve(topology) };
}

/** Waits until the replicas have applied all transactions of the primary. */
export async function caughtUp({ primary, replicas }: Topology): Promise<void> {
  using source = await primary.root();
  for (const { root } of replicas) {
    using replica = await root();
    await replicated(source, [replica]);
  }
}

/**
 * Compares the application's tables with Percona's tool. Debian's version cannot query the replicas
 * of current MySQL releases, so their results are read here. That spares the tool its lag checks.
 * @throws Error unless each replica has checked every chunk, and found it equal
 */
export async function checksumTables(topology: Topology, signal: AbortSignal): Promise<void> {
  const source = `h=${LOOPBACK},P=${topology.primary.port},u=${ADMIN.user},p=${ADMIN.password}`;
  const options = ['--recursion-method=none', '--no-check-binlog-format', '--no-version-check'];
  await run([TABLE_CHECKSUM, ...options, `--databases=${APPLICATION}`, source], { signal });
  await caughtUp(topology);
  for (const { root } of topology.replicas) {
    using replica = await root();
    const [[row]] = await replica.query<RowDataPacket[]>(
      'SELECT MIN(this_crc <=> master_crc AND this_cnt <=> master_cnt) AS isEqual FROM percona.checksums',
    );
    if (row?.['isEqual'] !== 1) throw new Error(`${TABLE_CHECKSUM} did not find equal replicas.`);
  }
}
