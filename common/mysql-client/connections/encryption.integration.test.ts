import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { authority, renew, tls } from '../../../testing/harness/certificate.ts';
import { type TestMember, startMembers } from '../../../testing/harness/servers.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { USERS } from '../../names.ts';
import { makeAuthority } from '../../security/certificate.ts';
import { clientOf } from '../testing/client.ts';
import { Session } from './connections.ts';
import { encryptionBy } from './encryption.ts';

const LIMIT = { timeout: 30_000 };
const REFUSED = { name: 'TlsRequired', code: 'HOLDFAST_TLS_REQUIRED' };

await renew('localhost');
const clusters = await Promise.all(
  [{}, { tls }].map((settings) => startMembers({ count: 1, settings })),
);
const [plain, secure] = clusters.flatMap(({ members }) => members) as [TestMember, TestMember];
after(() => Promise.all(clusters.map(({ stop }) => stop())));

/** Connects with the supervisor account, which can log in while the member is in offline mode. */
function open(
  { name, adminPort: port }: TestMember,
  host: string,
  ca: string,
  { onLost = (): void => undefined } = {},
): Promise<Session> {
  const login = { user: USERS.supervisor, password: clusters[0]?.passwords.supervisor ?? '' };
  return Session.open(
    { member: { name, host, port }, ...login, encryption: encryptionBy(ca) },
    AbortSignal.timeout(5000),
    onLost,
  );
}
async function cipher(session: Session): Promise<unknown> {
  return (await session.ask("SHOW SESSION STATUS LIKE 'Ssl_cipher'"))?.['Value'];
}

test('connects with TLS, and rejects a certificate from another CA', LIMIT, async () => {
  const session = await open(secure, 'localhost', authority.certificate);
  assert.match(String(await cipher(session)), /^TLS_AES/);
  session.destroy();
  await assert.rejects(
    open(secure, 'localhost', (await makeAuthority()).certificate),
    /certificate/,
  );
});

test('refuses a member without TLS', LIMIT, async () => {
  await assert.rejects(open(plain, '127.0.0.1', authority.certificate), REFUSED);
});

test('read and write errors explain that TLS is missing and how to fix it', LIMIT, async (t) => {
  const db = clientOf([`127.0.0.1:${plain.port}`], { ca: authority.certificate, deadlineMs: 500 });
  t.after(() => db.close());
  await waitFor('a failed poll', async () => db.topology.lastError !== undefined);
  const message = /127\.0\.0\.1, because it offers no TLS\. Enable TLS/;
  await assert.rejects(db.read('SELECT 1'), { code: 'HOLDFAST_UNAVAILABLE', message });
  await assert.rejects(db.write('DELETE FROM t'), { code: 'HOLDFAST_WRITE_UNCONFIRMED', message });
});

test('an idle TLS session detects that its member was killed', LIMIT, async () => {
  const { promise: lost, resolve } = Promise.withResolvers<void>();
  const session = await open(secure, 'localhost', authority.certificate, { onLost: resolve });
  await secure.kill('SIGKILL');
  await lost;
  session.destroy();
  await secure.start();
});

test('reloading the certificate keeps connections open and creates no GTID', LIMIT, async () => {
  const session = await open(secure, 'localhost', authority.certificate);
  await renew('elsewhere');
  await session.send('ALTER INSTANCE RELOAD TLS');
  assert.match(String(await cipher(session)), /^TLS_AES/);
  assert.equal((await session.ask('SELECT @@gtid_executed AS executed'))?.['executed'], '');
  session.destroy();
  // The new certificate deliberately has the wrong host name, so this error proves that new
  // connections use it.
  await assert.rejects(open(secure, 'localhost', authority.certificate), /altnames/);
});

slowTest(
  'a member starts with an expired certificate, and a reload replaces it',
  { timeout: 90_000 },
  async () => {
    await renew('localhost', -0.5);
    await secure.kill('SIGKILL');
    await secure.start();
    await assert.rejects(open(secure, 'localhost', authority.certificate), /has expired/);
    await renew('localhost');
    const root = await secure.connectAsRoot();
    await root.query('ALTER INSTANCE RELOAD TLS').finally(() => root.destroy());
    (await open(secure, 'localhost', authority.certificate)).destroy();
  },
);
