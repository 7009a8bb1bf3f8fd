import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Api } from '../../common/kubernetes-client/api.ts';
import { eventually } from '../../proof/harness/cluster.ts';
import { CLOCK } from '../operator.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { cuttableApi, makeNamespace, type TestNamespace } from './testing/cluster.ts';

const LIMIT = { timeout: 60_000 };
let namespace: TestNamespace;

before(async () => {
  namespace = await makeNamespace();
}, LIMIT);
after(async () => {
  await namespace.remove();
}, LIMIT);

interface Candidate {
  readonly keeper: LeaseKeeper;
  acts: boolean;
}

function candidate(name: string, me: string, api: Api = namespace.api): Candidate {
  const state: Candidate = {
    acts: false,
    keeper: new LeaseKeeper({
      api,
      path: namespace.paths.leases(),
      name,
      me,
      clock: CLOCK,
      acts: () => state.acts,
      taken: () => undefined,
    }),
  };
  state.keeper.start();
  return state;
}

const held = (...candidates: readonly Candidate[]): string =>
  candidates.map(({ keeper }) => (keeper.held ? 'yes' : 'no')).join();

test(
  'only one of two operators holds the lease, and the other takes it as soon as it is released',
  LIMIT,
  async (t) => {
    const a = candidate('handed-over', 'a');
    const b = candidate('handed-over', 'b');
    t.after(() => Promise.all([a.keeper.release(), b.keeper.release()]));
    await eventually('a holder', () => a.keeper.held || b.keeper.held);
    const [first, second] = a.keeper.held ? [a, b] : [b, a];
    first.acts = true;
    assert.equal(held(first, second), 'yes,no');
    await eventually('the other to know', () => second.keeper.heldByAnother);
    const from = performance.now();
    await first.keeper.release();
    await eventually('the other to hold it', () => second.keeper.held);
    t.diagnostic(`handed over after ${Math.round(performance.now() - from)} ms`);
  },
);

test('the active operator takes a free lease before the standby', LIMIT, async (t) => {
  const a = candidate('acting', 'a');
  const b = candidate('acting', 'b');
  t.after(() => Promise.all([a.keeper.release(), b.keeper.release()]));
  b.acts = true;
  await eventually('its lease', () => b.keeper.held);
  assert.equal(held(a, b), 'no,yes');
});

test('a holder that is cut off gives up before another takes the lease', LIMIT, async (t) => {
  const proxy = await cuttableApi();
  const first = candidate('cut-off', 'a', proxy.api);
  await eventually('the first to hold it', () => first.keeper.held);
  first.acts = true;
  const second = candidate('cut-off', 'b');
  t.after(async () => {
    proxy.mend();
    await Promise.all([first.keeper.release(), second.keeper.release()]);
    await proxy.close();
  });
  await eventually('the second to see it', () => second.keeper.heldByAnother);
  proxy.silence();
  const from = performance.now();
  let bothHeld = false;
  await eventually('the second to hold it', () => {
    bothHeld ||= first.keeper.held && second.keeper.held;
    return second.keeper.held;
  });
  const took = performance.now() - from;
  assert.equal(bothHeld, false);
  assert.ok(took > 2400, `${took} ms`);
  t.diagnostic(`taken after ${Math.round(took)} ms`);
  assert.deepEqual(
    [await first.keeper.mayTakeLocks(), await second.keeper.mayTakeLocks()],
    [false, true],
  );
  second.acts = true;
  await eventually(
    'the right to end with the first act',
    async () => !(await second.keeper.mayTakeLocks()),
  );
});

test(
  'an operator may not kill sessions after its lease was given to another holder',
  LIMIT,
  async (t) => {
    const only = candidate('changed', 'a');
    t.after(() => only.keeper.release());
    await eventually('the lease', () => only.keeper.held);
    assert.equal(await only.keeper.mayTakeLocks(), true);
    await namespace.api.call({
      verb: 'patch',
      path: namespace.paths.leases('changed'),
      body: { spec: { holderIdentity: 'b' } },
    });
    assert.equal(await only.keeper.mayTakeLocks(), false);
    await eventually('the loss to be seen', () => !only.keeper.held);
  },
);
