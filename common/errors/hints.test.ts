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

test('does not add --target to a command in an error message if the command runs locally or already has --target', () => {
  const local = { target: 'local', namespace: 'shop' } as const;
  assert.equal(withTarget('Run npx holdfast status.', local), 'Run npx holdfast status.');
  for (const text of ['Run npx holdfast --target kubernetes status.', 'Run npx holdfast start.'])
    assert.equal(withTarget(text, KUBERNETES), text);
});
