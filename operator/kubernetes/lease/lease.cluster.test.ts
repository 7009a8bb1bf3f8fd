import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Api } from '../../../common/kubernetes-client/api.ts';
import { STRICT, waitFor } from '../../../drills/harness/wait.ts';
import { CLOCK } from '../../operator.ts';
import { cuttableApi, makeNamespace, type TestNamespace } from '../testing/cluster.ts';
import { LeaseRenewer } from './lease-renewer.ts';

const LIMIT = { timeout: 60_000 };
let namespace: TestNamespace;

before(async () => {
  namespace = await makeNamespace();
}, LIMIT);
after(async () => {
  await namespace.remove();
}, LIMIT);

interface Candidate {
  readonly keeper: LeaseRenewer;
  acts: boolean;
  hearsHolder: boolean;
}

function candidate(name: string, me: string, api: Api = namespace.api): Candidate {
  const state: Candidate = {
    acts: false,
    hearsHolder: false,
    keeper: new LeaseRenewer({
      api,
      path: namespace.paths.leases(),
      name,
      me,
      clock: CLOCK,
      acts: () => state.acts,
      isActive: () => Promise.resolve(state.hearsHolder),
      needed: () => undefined,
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
    await waitFor('a holder', () => a.keeper.held || b.keeper.held, STRICT);
    const [first, second] = a.keeper.held ? [a, b] : [b, a];
    first.acts = true;
    assert.equal(held(first, second), 'yes,no');
    await waitFor('the other to know', () => second.keeper.heldByAnother, STRICT);
    const from = performance.now();
    await first.keeper.release();
    await waitFor('the other to hold it', () => second.keeper.held, STRICT);
    t.diagnostic(`handed over after ${Math.round(performance.now() - from)} ms`);
  },
);

test(
  'an unheld Kubernetes Lease goes to the operator that is already managing the members, not to the standby',
  LIMIT,
  async (t) => {
    const a = candidate('acting', 'a');
    const b = candidate('acting', 'b');
    t.after(() => Promise.all([a.keeper.release(), b.keeper.release()]));
    b.acts = true;
    await waitFor('its lease', () => b.keeper.held, STRICT);
    assert.equal(held(a, b), 'no,yes');
  },
);

test(
  'an operator that is cut off from the API server stops using the lease before another operator acquires the lease',
  LIMIT,
  async (t) => {
    const proxy = await cuttableApi();
    const first = candidate('cut-off', 'a', proxy.api);
    await waitFor('the first to hold it', () => first.keeper.held, STRICT);
    first.acts = true;
    const second = candidate('cut-off', 'b');
    t.after(async () => {
      proxy.mend();
      await Promise.all([first.keeper.release(), second.keeper.release()]);
      await proxy.close();
    });
    await waitFor('the second to see it', () => second.keeper.heldByAnother, STRICT);
    proxy.silence();
    const from = performance.now();
    let bothHeld = false;
    await waitFor(
      'the second to hold it',
      () => {
        bothHeld ||= first.keeper.held && second.keeper.held;
        return second.keeper.held;
      },
      STRICT,
    );
    const took = performance.now() - from;
    assert.equal(bothHeld, false);
    assert.ok(took > 2400, `${took} ms`);
    t.diagnostic(`taken after ${Math.round(took)} ms`);
    assert.deepEqual(
      [await first.keeper.mayTakeLocks(), await second.keeper.mayTakeLocks()],
      [false, true],
    );
    second.acts = true;
    await waitFor(
      'the right to end with the first act',
      async () => !(await second.keeper.mayTakeLocks()),
      STRICT,
    );
  },
);

test(
  'a holder whose renewals do not arrive keeps the lease while it reports that it is active',
  LIMIT,
  async (t) => {
    const proxy = await cuttableApi();
    const first = candidate('starved', 'a', proxy.api);
    await waitFor('the first to hold it', () => first.keeper.held, STRICT);
    first.acts = true;
    const second = candidate('starved', 'b');
    second.hearsHolder = true;
    t.after(async () => {
      proxy.mend();
      await Promise.all([first.keeper.release(), second.keeper.release()]);
      await proxy.close();
    });
    await waitFor('the second to idle', () => second.keeper.isRelieved, STRICT);
    proxy.silence();
    await CLOCK.sleep(4500);
    assert.equal(held(first, second), 'no,no');
    second.hearsHolder = false;
    await waitFor('the second to hold it', () => second.keeper.held, STRICT);
  },
);

test(
  "an operator may not kill another operator's MySQL sessions once the lease has a different holder",
  LIMIT,
  async (t) => {
    const only = candidate('changed', 'a');
    t.after(() => only.keeper.release());
    await waitFor('the lease', () => only.keeper.held, STRICT);
    assert.equal(await only.keeper.mayTakeLocks(), true);
    await namespace.api.call({
      verb: 'patch',
      path: namespace.paths.leases('changed'),
      body: { spec: { holderIdentity: 'b' } },
    });
    assert.equal(await only.keeper.mayTakeLocks(), false);
    await waitFor('the loss to be seen', () => !only.keeper.held, STRICT);
  },
);
