import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { V1PolicyRule, V1Role } from '@kubernetes/client-node';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { DEFAULTS } from '../../common/config/settings.ts';

const manifests = Object.values(manifestsOf(DEFAULTS)).flat() as readonly V1Role[];

const rowOf = ({ apiGroups = [], resources = [], resourceNames, verbs }: V1PolicyRule): string =>
  [apiGroups.map((group) => group || 'core'), resources, resourceNames ?? ['all'], verbs]
    .map((cell) => `| ${cell.join(', ')} `)
    .join('');

test('docs/reference/rbac.md has a table for each Role', () => {
  const text = readFileSync(join(import.meta.dirname, '../../docs/reference/rbac.md'), 'utf8');
  const tables = text.split('| API group |').slice(1);
  const roles = manifests.filter(({ kind }) => kind === 'Role');
  assert.deepEqual(
    tables.map((table) => table.match(/^(\| [^|\n]+){4}/gm)?.toSorted()),
    roles.map(({ rules = [] }) => rules.map(rowOf).toSorted()),
  );
});

test('no pod has cluster-wide permissions', () => {
  assert.ok(!manifests.some(({ kind }) => kind?.startsWith('ClusterRole')));
});
