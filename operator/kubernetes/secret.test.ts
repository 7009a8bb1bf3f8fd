import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SECRET_KEYS } from '../../common/security/secrets.ts';
import { planSecret, type Passwords } from './secret.ts';

const whole = (value: string): Passwords =>
  Object.fromEntries(SECRET_KEYS.map((key) => [key, value]));
const make = (): string => 'made';

test('the Secret has a key for each MySQL account, each Redis account, and cookies', () => {
  assert.deepEqual(SECRET_KEYS, [
    'holdfast_operator',
    'holdfast_replication',
    'holdfast_service',
    'holdfast_migration',
    'holdfast_supervisor',
    'root',
    'redis',
    'redis_service',
    'cookie',
  ]);
});

test('an empty Secret is filled at the first start', () => {
  assert.deepEqual(planSecret({ stored: {}, known: {}, hasData: false }, make), {
    kind: 'fill',
    add: whole('made'),
  });
});

test('an empty password in the environment is ignored', () => {
  assert.deepEqual(
    planSecret(
      { stored: {}, known: { holdfast_operator: '', holdfast_replication: '' }, hasData: false },
      make,
    ),
    { kind: 'fill', add: whole('made') },
  );
});

test('keeps passwords that an administrator has set', () => {
  const { root, ...rest } = whole('made');
  assert.deepEqual(planSecret({ stored: { root: 'mine' }, known: {}, hasData: false }, make), {
    kind: 'fill',
    add: rest,
  });
  assert.equal(root, 'made');
});

test('uses a complete Secret unchanged', () => {
  assert.deepEqual(planSecret({ stored: whole('kept'), known: {}, hasData: true }, make), {
    kind: 'complete',
    passwords: whole('kept'),
  });
});

test('refuses to generate a missing password once the cluster has data', () => {
  const plan = planSecret(
    { stored: { ...whole('kept'), redis: '' }, known: {}, hasData: true },
    make,
  );
  assert.equal(plan.kind, 'refuse');
  assert.match(
    plan.kind === 'refuse' ? plan.reason : '',
    /lacks redis, but the existing data depends on it\. Restore the Secret/,
  );
});

test('generates a password that a newer release has added, even if the cluster has data', () => {
  const { redis_service: _, ...old } = whole('kept');
  assert.deepEqual(planSecret({ stored: old, known: {}, hasData: true }, make), {
    kind: 'fill',
    add: { redis_service: 'made' },
  });
});

test('refills an empty Secret with the passwords that the operator remembers, when the cluster has data', () => {
  assert.deepEqual(planSecret({ stored: {}, known: whole('kept'), hasData: true }, make), {
    kind: 'fill',
    add: whole('kept'),
  });
});

test('refuses to restore the Secret when only two of its passwords are known', () => {
  assert.equal(
    planSecret(
      {
        stored: {},
        known: { holdfast_operator: 'a', holdfast_replication: 'b' },
        hasData: true,
      },
      make,
    ).kind,
    'refuse',
  );
});
