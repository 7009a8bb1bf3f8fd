import assert from 'node:assert/strict';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { COMMANDS, runCommand } from '../../drills/kubernetes/commands.ts';
import { outcomeOf, rows, run, value } from '../../gateway/testing/queries.ts';
import { podsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { missingCommands } from '../kubernetes/fixtures/drill.ts';
import { Installation } from '../kubernetes/fixtures/installation.ts';
import { slowTest } from '../tiers.ts';
import { NEEDS_ROOT } from './fixtures/faults.ts';
import { connectInside, statusInside } from './fixtures/pods.ts';

/* The nodes must run on this machine, so that a client can be on the cut-off side. */

const installation = new Installation('holdfast-split-brain', [
  'databaseOnly=true',
  'gateway.holdSeconds=300',
]);

const onNode = (command: 'node-cut' | 'node-heal', { spec }: Pod) =>
  runCommand({ [command]: process.env[COMMANDS[command]] }, command, spec.nodeName);

slowTest(
  "a gateway on the primary's node returns nothing from that primary once the node is cut off",
  { timeout: 1_200_000, skip: NEEDS_ROOT || missingCommands('node-cut') },
  async (t) => {
    await installation.install(t);
    await installation.ready();
    const url = new URL((await installation.holdfast('database', 'create', 'shop')).trim());
    const login = {
      user: url.username,
      password: url.password,
      database: 'shop',
      allowPublicKeyRetrieval: true,
    };
    const pods = await installation.list('pods');
    const [near = assert.fail(), far = assert.fail()] = podsOf(pods, 'gateway');
    assert.notEqual(near.spec.nodeName, far.spec.nodeName);
    const { name: member } =
      podsOf(pods, 'mysql').find(({ spec }) => spec.nodeName === near.spec.nodeName)?.metadata ??
      assert.fail('This test needs a member on each node.');
    if ((await installation.primary()) !== member)
      await installation.holdfast('switchover', member);
    await installation.healthy();

    const through = (gateway: Pod) =>
      connectSql({ ...login, stream: connectInside(gateway, PORTS.mysql, t.signal) });
    using other = await through(far);
    await run(
      other,
      'CREATE TABLE flag (id INT PRIMARY KEY, enabled INT)',
      'INSERT INTO flag VALUES (1, 0), (3, 0)',
    );
    using locking = await through(near);
    using naming = await through(near);
    using updating = await through(near);
    using deleting = await through(near);
    // An open transaction keeps the gateway from closing these connections as idle.
    for (const one of [locking, naming, updating, deleting]) await one.query('BEGIN');

    let results;
    await onNode('node-cut', near);
    try {
      await run(
        other,
        'UPDATE flag SET enabled = 1',
        'INSERT INTO flag VALUES (2, 1)',
        "DO GET_LOCK('job', 0)",
      );
      results = Promise.all([
        value(locking, 'SELECT enabled FROM flag WHERE id = 3 FOR UPDATE'),
        value(naming, "SELECT GET_LOCK('job', 0)"),
        outcomeOf(run(updating, 'UPDATE flag SET enabled = 0 WHERE id = 1', 'COMMIT')),
        outcomeOf(run(deleting, 'DELETE FROM flag WHERE id = 2', 'COMMIT')),
      ]);
      await waitFor(
        'the gateway to leave service',
        () => statusInside(near, PORTS.gatewayMetrics, '/readyz') === 503,
        60_000,
        1000,
      );
    } finally {
      await onNode('node-heal', near);
    }
    assert.deepEqual(await results, [1, 0, 'ok', 'ok']);
    assert.deepEqual(await rows(other, 'TABLE flag'), [
      [1, 0],
      [3, 1],
    ]);
    await installation.healthy();
    await installation.ready();
  },
);
