import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SECRET_KEYS } from '../../../common/security/secrets.ts';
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

test("an empty Secret is filled with generated passwords at the cluster's first start", () => {
  assert.deepEqual(planSecret({ stored: {}, known: {}, hasData: false }, make), {
    kind: 'fill',
    add: whole('made'),
  });
});

test("a password is generated for the Secret if the password's environment variable is empty", () => {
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

test('leaves a Secret unchanged if it has every password', () => {
  assert.deepEqual(planSecret({ stored: whole('kept'), known: {}, hasData: true }, make), {
    kind: 'complete',
    passwords: whole('kept'),
  });
});

test('refuses to regenerate a password that is missing from the Secret if existing data depends on the password', () => {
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

test('generates the missing password of an account that a newer holdfast release introduced, even if the cluster already has data', () => {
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

test('refuses to refill an empty Secret if the cluster has data and the operator knows only some of the passwords', () => {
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
