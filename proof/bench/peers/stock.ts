import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { LOOPBACK } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { argvOf } from '../../../common/system/run.ts';
import { findMysql } from '../../../platform/local/programs/programs.ts';
import { memberDirectory } from '../../../servers/mysql/files.ts';
import { initializeMember } from '../../../servers/mysql/initialize.ts';
import { freePorts } from '../../harness/ports.ts';
import { connectSql } from '../../harness/sql.ts';
import { createApplication } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Cluster, PeerMember } from './cluster.ts';
import { holdfast } from './holdfast.ts';

/** The administrator of all servers that holdfast does not manage. */
export const ADMIN: { readonly user: string; readonly password: string } = {
  user: 'admin',
  // Replication accepts at most 32 characters.
  password: randomUUID().replaceAll('-', ''),
};

const ACCOUNTS = `SET sql_log_bin = 0;
CREATE USER IF NOT EXISTS ${ADMIN.user} IDENTIFIED BY '${ADMIN.password}';
GRANT ALL ON *.* TO ${ADMIN.user} WITH GRANT OPTION;
`;

const TUNING =
  /^(loose_)?(innodb_|performance_schema|table_|temptable_|key_buffer|thread_cache|max_connections|replica_parallel)/;

/** Extracts holdfast's buffer sizes and InnoDB options, so that all servers are tuned alike. */
const tuningIn = (optionFile: string): string =>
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
  const { mysqld } = await testBed.find(findMysql);
  const name = `mysql-${port}`;
  const directory = memberDirectory(testBed.directory(name));
  await initializeMember({ mysqld, directory, cacheDir: CACHE_DIR });
  writeFileSync(directory.accounts, ACCOUNTS);
  writeFileSync(
    directory.settings,
    `[mysqld]
${process.getuid?.() === 0 ? 'user = root' : ''}
datadir = ${directory.data}
socket = ../mysqld.sock
init_file = ${directory.accounts}
bind_address = ${LOOPBACK}
port = ${port}
server_id = ${port}
skip_name_resolve = ON
secure_file_priv = NULL
mysqlx = OFF
${tuningIn((await holdfast(testBed)).optionFile)}
sync_binlog = 1
innodb_flush_log_at_trx_commit = 1
${options}\n`,
  );
  rmSync(`${directory.socket}.lock`, { force: true });
  const root = () => connectSql({ host: LOOPBACK, port, ...ADMIN, allowPublicKeyRetrieval: true });
  const argv = argvOf(mysqld, [`--defaults-file=${directory.settings}`]);
  const pid = await testBed.start(name, argv, mysqld.env, async () => (await root()).end());
  return { port, pid, root };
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
