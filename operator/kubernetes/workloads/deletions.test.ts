import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deletions } from './deletions.ts';

const pod = (uid, role, deletionGracePeriodSeconds) => ({
  metadata: {
    name: `mysql-${uid}`,
    uid,
    labels: { 'holdfast/role': role },
    deletionGracePeriodSeconds,
  },
});

test('a gracefully deleted primary lingers for two seconds, each from its own deletion', () => {
  const deletions = new Deletions();
  const lingers = (uid, now) => deletions.mayLinger(pod(uid, 'primary', 120), now);
  assert.deepEqual(
    [lingers('a', 500), lingers('a', 2499), lingers('a', 2500), lingers('b', 9000)],
    [true, true, false, true],
  );
});

test('two deleted pods with the label of the primary do not prolong each other', () => {
  const deletions = new Deletions();
  const both = (now) => ['a', 'b'].map((uid) => deletions.mayLinger(pod(uid, 'primary', 120), now));
  both(0);
  assert.deepEqual(both(2000), [false, false]);
});

test('neither a replica nor a primary with a short grace period lingers', () => {
  const pods = [pod('a', 'replica', 120), pod('b', 'primary', 14), pod('c', 'primary'), undefined];
  assert.deepEqual(
    pods.map((one) => new Deletions().mayLinger(one, 0)),
    [false, false, false, false],
  );
});
