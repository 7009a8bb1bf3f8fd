import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { reservePorts } from '../../drills/harness/ports.ts';
import { Links } from '../../platform/local/links/links.ts';
import { LINK_SETTING } from '../../platform/local/stack/config.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { TestStack } from '../harness/test-stack.ts';
import { faultsUnderLoad, type Target } from './fixtures/faults-under-load.ts';

const LIMIT = { timeout: 1_800_000 };
// An installation of MySQL 8.4, with its programs in bin/.
const OLD = process.env['MYSQL_84_DIR'] ?? '';
const PATH = process.env['PATH'] ?? '';

async function install(t: TestContext, series: string, path: string): Promise<Target> {
  const env = { PATH: path, HOLDFAST_DATABASE_ONLY: 'true' };
  const withBackups = { ...env, BACKUP_REPOSITORY: temporaryDirectory('holdfast-repository-') };
  const linkPort = await reservePorts();
  const stack = await TestStack.create({
    env: { ...withBackups, [LINK_SETTING]: String(linkPort) },
  });
  const links = await Links.open(linkPort, stack.config.basePort);
  t.after(stack.kill);
  t.after(() => links.close());
  await stack.start();
  assert.deepEqual(await stack.query('SELECT LEFT(@@version, 3)'), [series]);
  const created = await stack.output('database', 'create', 'unused', '--json');
  const { port } = JSON.parse(created) as { readonly port: number };
  return {
    query: (sql, member) => stack.query(sql, member),
    operator: async () => (await stack.status()).operator,
    gatewayPort: async () => port,
    signal: async (member, signal) => stack.signal(member, `SIG${signal}`),
    partition: async (member) => {
      const cut = [...links.between('replicas', member), ...links.between('operator', member)];
      for (const link of cut) link.cut('both');
      return async () => cut.forEach((link) => link.mend());
    },
    backedUp: () => {
      const now = new Date().toISOString();
      return stack.until(
        'the backup',
        ({ backup }) =>
          typeof backup?.provenAt === 'string' && (backup.restorableUntil ?? '') > now,
      );
    },
    restore: async () => {
      await stack.kill();
      const copy = await TestStack.create({ env });
      t.after(copy.kill);
      await stdoutOf(
        startCli(['restore', '--of', stack.dataDir, '--data', copy.dataDir], withBackups),
      );
      await copy.start();
      return (sql, member) => copy.query(sql, member);
    },
  };
}

test('MySQL 9.7: a failed primary always rejoins without being cloned', LIMIT, async (t) =>
  faultsUnderLoad(t, await install(t, '9.7', PATH), '20,5,5'),
);

test(
  'MySQL 8.4: a failed primary always rejoins without being cloned',
  { ...LIMIT, skip: OLD === '' && 'needs the setting MYSQL_84_DIR' },
  async (t) =>
    faultsUnderLoad(t, await install(t, '8.4', join(OLD, 'bin') + delimiter + PATH), '2,2,2'),
);
