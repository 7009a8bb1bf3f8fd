import { test } from 'node:test';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import { makeAuthority } from '../../common/security/certificate.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { COMMANDS, runCommand } from '../../drills/kubernetes/commands.ts';
import { findStack, InstalledStack } from '../../platform/kubernetes/status/installed-stack.ts';
import { SERVERS, signalServer } from '../../platform/kubernetes/status/processes.ts';
import { IMAGE, Installation, MYSQL_ONLY } from '../kubernetes/fixtures/installation.ts';
import { asRoot } from '../kubernetes/fixtures/tls.ts';
import { faultsUnderLoad, type Target } from './fixtures/faults-under-load.ts';

const STORE = 'holdfast-rewind-store';
const commands = {
  'node-cut': process.env[COMMANDS['node-cut']] ?? '',
  'node-heal': process.env[COMMANDS['node-heal']] ?? '',
};
const OPTIONS = {
  timeout: 1_800_000,
  skip: Object.values(commands).includes('') && 'needs HOLDFAST_NODE_CUT and HOLDFAST_NODE_HEAL',
};

const queryOn =
  (installation: Installation): Target['query'] =>
  async (sql, member) =>
    (await asRoot(installation, member, sql)).trim().split('\n');

test('a failed primary always rejoins without being cloned', OPTIONS, async (t) => {
  t.after(() => removeNamespace(STORE));
  const authority = await makeAuthority();
  const repository = await startS3Pod(STORE, IMAGE, authority);
  const install = async (namespace: string, ...settings: readonly string[]) => {
    const created = new Installation(namespace, settings, [backupSecret(authority)]);
    await created.install(t);
    return created;
  };
  const installation = await install(
    'holdfast-rewind',
    'databaseOnly=true',
    `backup.repository=${repository}`,
  );
  const stack = new InstalledStack(await findStack(installation, t.signal));
  t.after(() => stack.close());
  let connections = 0;
  const target: Target = {
    query: queryOn(installation),
    operator: async () => (await stack.leader(t.signal))?.status ?? null,
    gatewayPort: () =>
      stack.forwards.to({ metadata: { name: `gateway-${(connections += 1) % 2}` } }, PORTS.gateway),
    signal: (member, signal) => signalServer(installation, member, SERVERS.mysql, signal),
    partition: async (member) => {
      const { nodeName } = (await installation.get('pods', member)).spec;
      await runCommand(commands, 'node-cut', nodeName);
      return () => runCommand(commands, 'node-heal', nodeName);
    },
    backedUp: () => installation.backedUp(),
    restore: async () => {
      await installation.remove();
      return queryOn(
        await install('holdfast-rewind-restore', ...MYSQL_ONLY, `restore.repository=${repository}`),
      );
    },
  };
  await faultsUnderLoad(t, target, '2,2,2');
});
