import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { TLS_FILES } from '../../common/deployment/kubernetes.ts';
import { EMPTY_GTID_SET, parseGtidSet } from '../../common/gtid/set.ts';
import { Session } from '../../common/mysql-client/connections/connections.ts';
import { encryptionBy, streamOptions } from '../../common/mysql-client/connections/encryption.ts';
import { LOOPBACK, USERS } from '../../common/names.ts';
import { ROOT } from '../../common/paths.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { requirementStatement } from '../../common/servers/mysql/accounts.ts';
import { shellCommand } from '../../common/servers/mysql/client.ts';
import { Stream } from '../../data/backup/binlogs/stream.ts';
import { DumpSession } from '../../data/import/session.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { openSession } from '../../drills/queries.ts';
import { Backend } from '../../gateway/members/backend.ts';
import { cloneTls, replicationTls, sessionsWith } from '../../operator/mysql/session.ts';
import type { Databases } from '../../platform/maintenance/databases/adapter.ts';
import { ensureDatabase } from '../../platform/maintenance/databases/create.ts';
import { onPrimary } from '../../platform/maintenance/databases/primary.ts';
import { largeGtidSet } from '../fixtures/gtids.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { value } from '../harness/replication.ts';
import { type TestMember, startMembers, testPrograms } from '../harness/servers.ts';
import { startProxy } from './fixtures/tls-hiding-proxy.ts';

/*
 * Tests TLS downgrade protection. Each kind of client connects to a real member twice, the first
 * time through a proxy that removes TLS from the server's greeting.
 */

const LIMIT = { timeout: 60_000 };
const HOST = 'localhost';
const authority = await makeAuthority();
const { certificate: ca } = authority;
const own = await makeCertificate(authority, { names: [HOST], days: 1 });
const directory = temporaryDirectory('holdfast-downgrade-');

function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}
const tls = {
  ca: write('ca.crt', ca),
  certificate: write('tls.crt', own.certificate),
  key: write('tls.key', own.key),
};

const { mysql, mysqlbinlog } = await testPrograms();
const { members, passwords, stop } = await startMembers({ count: 2, settings: { tls } });
const [source, replica] = members as readonly [TestMember, TestMember];
after(() => stop());
const root = await source.connectAsRoot();
await root.query(
  'SET ROLE ALL; SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF, GLOBAL offline_mode = OFF',
);

const encryption = encryptionBy(ca);
const peer = { ca, name: HOST };
const login = { user: USERS.operator, password: passwords.operator };
const at = (port: number) => ({ name: 'mysql-0', host: HOST, port, adminPort: port });

const operatorSession = (port: number) =>
  sessionsWith(encryption)({ member: at(port), login, via: 'admin', deadlineMs: 10_000 });

/** Runs a statement on the replica, as the operator. */
async function onReplica(sql: string, ...values: readonly unknown[]) {
  const session = await operatorSession(replica.adminPort);
  return await session.query(sql, 30_000, values).finally(session.end);
}

/**
 * Creates the platform adapter through which database management commands reach the test primary.
 * @param port the port to connect to with TLS. If omitted, connects in plaintext like a local
 * stack.
 */
const adapterAt = (port?: number): Databases => ({
  store: { read: () => Promise.resolve(undefined), write: () => Promise.resolve() },
  primary: () =>
    Promise.resolve({
      address: { host: HOST, port: source.port, followsFailovers: false },
      login: { ...login, ...streamOptions(port === undefined ? undefined : peer) },
      connect: (signal) => connect({ host: LOOPBACK, port: port ?? source.port, signal }),
    }),
});

async function replicate(port: number): Promise<void> {
  await onReplica('STOP REPLICA');
  const options = replicationTls(at(replica.port)).replace(TLS_FILES.ca, tls.ca);
  await onReplica(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?,
      SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_AUTO_POSITION = 1, ${options}`,
    HOST,
    port,
    USERS.replication,
    passwords.replication,
  );
  await onReplica('START REPLICA IO_THREAD');
  let error = '';
  await waitFor('the receiver to connect or fail', async () => {
    const [status] = await onReplica('SHOW REPLICA STATUS');
    error = String(status?.['Last_IO_Error']);
    return error !== '' || status?.['Replica_IO_Running'] === 'Yes';
  });
  await onReplica('STOP REPLICA');
  if (error !== '') throw new Error(error);
}

async function clone(port: number): Promise<void> {
  await onReplica('SET GLOBAL super_read_only = OFF');
  await onReplica('SET GLOBAL clone_valid_donor_list = ?', `${HOST}:${port}`);
  await onReplica(
    `CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY = ? ${cloneTls(at(replica.port))}`,
    USERS.replication,
    HOST,
    port,
    passwords.replication,
    join(directory, `clone-${port}`),
  );
}

async function streamBinlogs(port: number, without = EMPTY_GTID_SET): Promise<void> {
  const access = { ...passwords, encryption, caFile: tls.ca };
  const name = `binlog-${port}-`;
  const options = { mysqlbinlog, member: at(port), access, without };
  const stream = new Stream({ ...options, prefix: join(directory, name) });
  const hasFile = (): boolean => readdirSync(directory).some((file) => file.startsWith(name));
  await waitFor('a binlog or an error', async () => hasFile() || stream.ending !== undefined);
  const { ending } = stream;
  await stream.stop();
  if (ending !== undefined) throw new Error(ending);
}

/**
 * Runs a query through mysql-client.sh, the script that the MySQL pods use.
 * @param variable the shell variable in which to pass the host. The script uses `ASK` to reach
 * another member, and `POD_IP` to reach its own pod.
 */
async function podScript(port: number, variable: string): Promise<void> {
  write(USERS.supervisor, passwords.supervisor);
  const functions = readFileSync(join(ROOT, 'charts-ts/scripts/mysql-client.sh'), 'utf8');
  const script = `${functions.replaceAll(/\/run\/mysqld|\/etc\/holdfast-(?:passwords|tls)/g, directory)}
    mysql() { ${shellCommand({ ...mysql, extraArgs: [] }, [])} "$@"; }
    ${variable}=${HOST} MYSQL_SUPERVISOR_USER=${USERS.supervisor} MYSQL_ADMIN_PORT=${port}
    write_client_settings && query 'SELECT 1'`;
  await promisify(execFile)('sh', ['-c', script]);
}

async function gatewayBackend(port: number): Promise<void> {
  const user = Buffer.from(login.user);
  const password = Buffer.from(login.password);
  const account = { user, password, collation: 255, isEncrypted: true };
  const backend = new Backend(at(port));
  await backend
    .logIn({ account, choices: 0, schema: Buffer.alloc(0), ca })
    .finally(() => backend.destroy());
}

const BY_US = /offers no TLS/;
const BY_DRIVER = /does not support secure connection/;
const BY_LIBRARY = /SSL is required but the server doesn't support it/;
const SIGNAL = new AbortController().signal;

const CLIENTS: Record<string, readonly [RegExp, (port: number) => Promise<unknown>]> = {
  'the Node client': [
    BY_US,
    async (port) =>
      (await Session.open({ member: at(port), ...login, encryption }, SIGNAL, () => {})).destroy(),
  ],
  'the operator': [BY_US, async (port) => (await operatorSession(port)).end()],
  'the gateway': [/does not offer TLS/, gatewayBackend],
  import: [
    BY_DRIVER,
    async (port) => {
      using session = await DumpSession.open({ host: LOOPBACK, port, tls: peer }, login, SIGNAL);
      await session.query('SELECT 1');
    },
  ],
  'a database command': [
    BY_US,
    (port) => onPrimary(adapterAt(port), 'Listing', ({ query }) => query('SELECT 1')),
  ],
  'a drill': [
    BY_DRIVER,
    async (port) => (await openSession(port, login.password, login.user, peer)).destroy(),
  ],
  mysqlbinlog: [BY_LIBRARY, streamBinlogs],
  'the binary log stream for a large GTID set': [
    BY_DRIVER,
    (port) => streamBinlogs(port, parseGtidSet(largeGtidSet(crypto.randomUUID()))),
  ],
  replication: [BY_LIBRARY, replicate],
  CLONE: [BY_LIBRARY, clone],
  "a pod's script, of its own member,": [BY_LIBRARY, (port) => podScript(port, 'POD_IP')],
  "a pod's script, of another member,": [BY_LIBRARY, (port) => podScript(port, 'ASK')],
};

for (const [client, [message, attempt]] of Object.entries(CLIENTS)) {
  test(
    `${client} sends nothing and disconnects if the server's greeting lacks TLS`,
    LIMIT,
    async () => {
      using hiding = await startProxy(source.port, { hidesTls: true });
      await assert.rejects(attempt(hiding.port), { message });
      await waitFor('the client to disconnect', async () => hiding.closed() > 0);
      assert.equal(hiding.sent(), 0);
      using honest = await startProxy(source.port, {});
      await attempt(honest.port);
      assert.ok(honest.sent() > 0);
    },
  );
}

test(
  'on an existing account, requireTls: true adds REQUIRE SSL, false removes it, and omitting the option changes nothing',
  LIMIT,
  async () => {
    async function declare(requireTls: boolean | undefined, port?: number): Promise<string> {
      const wanted = { database: 'shop', user: 'shop', isDeclared: true, requireTls };
      await onPrimary(adapterAt(port), 'Creating', (primary) =>
        ensureDatabase(primary, wanted, 'any'),
      );
      return await value(root, "SELECT ssl_type FROM mysql.user WHERE user = 'shop'");
    }
    assert.equal(await declare(undefined, source.port), '');
    assert.equal(await declare(true, source.port), 'ANY');
    assert.equal(await declare(undefined, source.port), 'ANY');
    assert.equal(await declare(false, source.port), '');
    assert.equal(await declare(true, source.port), 'ANY');
    // A local stack connects in plaintext, so requiring TLS would lock the account out. requireTls
    // is therefore ignored there.
    assert.equal(await declare(true), '');
  },
);

test(
  'starting a member on a local stack removes REQUIRE SSL from accounts that were created on Kubernetes',
  LIMIT,
  async () => {
    await root.query(requirementStatement('SSL'));
    const executed = await value(root, 'SELECT @@global.gtid_executed');
    await assert.rejects(source.connect('operator'), { code: 'ER_ACCESS_DENIED_ERROR' });
    await source.kill('SIGKILL');
    await source.start();
    const connection = await source.connect('operator');
    assert.equal(await value(connection, 'SELECT @@global.gtid_executed'), executed);
    connection.destroy();
  },
);
