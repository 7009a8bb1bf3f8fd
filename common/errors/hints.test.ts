import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withTarget } from './hints.ts';

const KUBERNETES = { target: 'kubernetes', namespace: 'shop' } as const;

test('adds --target kubernetes and the namespace to each command that an error message suggests', () => {
  assert.equal(
    withTarget(
      'See npx holdfast database list, or npx holdfast kill mysql-0 7 (on Kubernetes with --target kubernetes).',
      KUBERNETES,
    ),
    'See npx holdfast --target kubernetes -n shop database list, or npx holdfast --target kubernetes -n shop kill mysql-0 7.',
  );
});

test('adds no --target to a suggested command that runs locally or already has the option', () => {
  const local = { target: 'local', namespace: 'shop' } as const;
  assert.equal(withTarget('Run npx holdfast status.', local), 'Run npx holdfast status.');
  for (const text of ['Run npx holdfast --target kubernetes status.', 'Run npx holdfast start.'])
    assert.equal(withTarget(text, KUBERNETES), text);
});
