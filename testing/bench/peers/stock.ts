import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { LOOPBACK } from '../../../common/names.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { connectSql } from '../../../drills/harness/sql.ts';
import { startPlainServer } from '../../harness/stock-server.ts';
import { createApplication } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Cluster, PeerMember } from './cluster.ts';
import { holdfast } from './holdfast.ts';

/** The administrator of all servers that holdfast does not manage. */
export const ADMIN: { readonly user: string; readonly password: string } = {
  user: 'admin',
  // Remove the dashes, because a replication password can have at most 32 characters.
  password: randomUUID().replaceAll('-', ''),
};

const ACCOUNTS = `SET sql_log_bin = 0;
CREATE USER IF NOT EXISTS ${ADMIN.user} IDENTIFIED BY '${ADMIN.password}';
GRANT ALL ON *.* TO ${ADMIN.user} WITH GRANT OPTION`;

const TUNING =
  /^(loose_)?(innodb_|performance_schema|table_|temptable_|key_buffer|thread_cache|max_connections|replica_parallel|replica_checkpoint)/;

/** Extracts holdfast's buffer sizes and InnoDB options, so that all servers are tuned alike. */
export const tuningIn = (optionFile: string): string =>
  readFileSync(optionFile, 'utf8')
    .split('\n')
    .filter((line) => TUNING.test(line))
    .join('\n');

/** Starts or restarts a MySQL server without holdfast. @param options further lines of my.cnf */
export async function startServer(
  testBed: TestBed,
  port: number,
  options = '',
): Promise<PeerMember> {
  testBed.signal.throwIfAborted();
  let isNew = false;
  const server = await testBed.part(`mysql-${port}`, async () => {
    isNew = true;
    const config = `server_id = ${port}
skip_name_resolve = ON
${tuningIn((await holdfast(testBed)).optionFile)}
sync_binlog = 1
innodb_flush_log_at_trx_commit = 1
${options}`;
    const env = testBed.slowDisk?.env ?? {};
    return testBed.use(
      await startPlainServer({ series: 'any', gtids: 'default', port, config, env }),
    );
  });
  if (isNew) await server.sql(ACCOUNTS);
  else {
    await server.process.ended;
    await server.start();
  }
  testBed.slowDisk?.check('mysqld', server.process.pid);
  const root = () => connectSql({ host: LOOPBACK, port, ...ADMIN, allowPublicKeyRetrieval: true });
  // Log in once, so that later logins find the account in the server's authentication cache.
  await (await root()).end();
  return { port, pid: server.process.pid, root };
}

/** One server with a binary log and no replicas. */
export const oneServer = (testBed: TestBed): Promise<Cluster> =>
  testBed.part('one server', async () => {
    testBed.say('starting one stock server');
    const [port = 0] = await freePorts(1);
    const primary = await startServer(testBed, port, 'tls_version =\nauto_generate_certs = OFF');
    const topology = { primary, replicas: [], endpoint: { port, pids: [] }, pids: [primary.pid] };
    using root = await primary.root();
    return { password: await createApplication(root), healthy: () => Promise.resolve(topology) };
  });
