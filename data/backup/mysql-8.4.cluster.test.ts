import assert from 'node:assert/strict';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { IMAGE, Installation, MYSQL_ONLY } from '../../testing/kubernetes/fixtures/installation.ts';
import { slowTest } from '../../testing/tiers.ts';
import { backupSecret, startS3Pod } from './testing/s3-pod.ts';

const OLD = process.env['HOLDFAST_MYSQL_84_IMAGE'] ?? '';
const STORE = 'holdfast-84-store';

async function install(t, namespace, ...settings) {
  const all = [...MYSQL_ONLY, `images.mysql=${OLD}`, ...settings];
  const installation = new Installation(namespace, all, [backupSecret()]);
  await installation.prepare(t);
  await installation.apply();
  await installation.healthy();
  return installation;
}

slowTest(
  'a backup and a point-in-time restore work on an image of MySQL 8.4 without mysqlbinlog',
  { skip: OLD === '' && 'needs the setting HOLDFAST_MYSQL_84_IMAGE', timeout: 1_200_000 },
  async (t) => {
    t.after(() => removeNamespace(STORE));
    const repository = await startS3Pod(STORE, IMAGE);
    const old = await install(t, 'holdfast-84-backup', `backup.repository=${repository}`);
    await old.untilStatus(
      'A verified backup',
      ({ backup }) => typeof backup?.provenAt === 'string',
    );
    assert.equal(
      await old.exec({ pod: 'backup-0', container: 'backup' }, 'command -v mysqlbinlog || true'),
      '',
    );

    const from = new Date().toISOString();
    await old.query('CREATE TABLE ledger (id INT PRIMARY KEY); INSERT INTO ledger VALUES (1), (2)');
    await old.query('DROP TABLE ledger');
    await old.backedUp();
    const found = await old.holdfast('backup', 'changes', '--from', from);
    const [, mistake] = /(\S+:\d+) {2}DROP TABLE/.exec(found) ?? assert.fail(found);

    const restored = await install(
      t,
      'holdfast-84-restore',
      `restore.repository=${repository}`,
      `restore.until=${mistake}`,
    );
    assert.equal(
      await restored.query('SELECT SUM(id), LEFT(@@version, 3) FROM ledger'),
      '3\t8.4\n',
    );
  },
);
