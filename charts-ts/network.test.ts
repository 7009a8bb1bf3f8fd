import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { settingsFrom } from '../common/config/settings.ts';
import {
  BACKUP_CONNECTIONS,
  CONNECTIONS,
  connectionsFor,
  policiesFor,
  EXPORTER_CONNECTION,
  READER_CONNECTIONS,
} from './network.ts';

const pods = (component: string): object => ({
  matchLabels: { 'app.kubernetes.io/name': 'holdfast', 'app.kubernetes.io/component': component },
});
const tcp = (port: number): object => ({ port, protocol: 'TCP' });

test('the NetworkPolicies allow each required connection as both egress and ingress, and deny everything else', () => {
  const policies = policiesFor([
    { from: 'web', to: 'mysql', port: 3306, why: '' },
    { from: 'mysql-client', to: 'mysql', port: 3306, why: '' },
    { from: 'node', to: 'mysql', port: 1, why: '' },
    { from: 'web', to: 'name-server', port: 53, protocol: 'UDP', why: '' },
    { from: 'anyone', to: 'web', port: 80, why: '' },
  ]);
  const specs = new Map(policies.map((one) => [one.metadata?.name, one['spec']]));
  const policyTypes = ['Ingress', 'Egress'];
  assert.deepEqual(specs.get('nothing-else'), { podSelector: {}, policyTypes });
  assert.deepEqual(specs.get('mysql'), {
    podSelector: pods('mysql'),
    policyTypes,
    ingress: [
      { from: [{ podSelector: pods('web') }], ports: [tcp(3306)] },
      {
        from: [
          {
            namespaceSelector: { matchLabels: { 'holdfast/client': 'mysql' } },
            podSelector: { matchLabels: { 'holdfast/client': 'mysql' } },
          },
        ],
        ports: [tcp(3306)],
      },
    ],
  });
  assert.deepEqual(specs.get('web'), {
    podSelector: pods('web'),
    policyTypes,
    ingress: [{ ports: [tcp(80)] }],
    egress: [
      { to: [{ podSelector: pods('mysql') }], ports: [tcp(3306)] },
      { ports: [{ port: 53, protocol: 'UDP' }] },
    ],
  });
});

test('egress to the backup repository is allowed only on the port in its URL', () => {
  const portsOf = (repository: string): readonly number[] =>
    connectionsFor(settingsFrom([{ backup: { repository } }])).flatMap(({ to, port }) =>
      to === 'repository' ? [port] : [],
    );
  assert.deepEqual(portsOf(''), []);
  assert.deepEqual(portsOf('s3:https://store.example:9000/backups'), [9000]);
  assert.deepEqual(portsOf('s3:http://store.example/backups'), [80]);
  assert.deepEqual(portsOf('s3:s3.amazonaws.com/backups'), [443]);
  assert.deepEqual(portsOf('rest:https://user:$(WORD)@store.example:8000/'), [8000]);
  assert.deepEqual(portsOf('swift:container:/backups'), [443, 5000, 8080]);
});

test('docs/internals/pods.md lists exactly the allowed connections', () => {
  const text = readFileSync(join(import.meta.dirname, '../docs/internals/pods.md'), 'utf8');
  const shown = text.split('\n').filter((row) => /^\| \S+ \| \S+ \| \d+ \|/.test(row));
  const rows = [...CONNECTIONS, ...BACKUP_CONNECTIONS, ...READER_CONNECTIONS, EXPORTER_CONNECTION]
    .filter(({ to }) => to !== 'name-server')
    .map(({ from, to, port, why }) => `| ${from} | ${to} | ${port} | ${why} |`);
  assert.deepEqual(shown, rows);
});
