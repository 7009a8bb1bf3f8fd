import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startPlainServer } from '../../../testing/harness/stock-server.ts';
import { MigrationSession } from '../session.ts';
import { testRoundTrip } from './testing/round-trip.ts';

test('migrates accounts and scheduled events to the cluster and back to the source', async (t) => {
  const servers = await Promise.all([
    startPlainServer(),
    startPlainServer({ options: ['--partial-revokes'] }),
  ]);
  await using source = servers[0];
  await using cluster = servers[1];
  await testRoundTrip(t, source, { ...cluster, server: cluster.as('cluster') });

  await t.test(
    'closing a MigrationSession makes its running query and all later queries fail',
    async () => {
      const session = await MigrationSession.open(source.as('source'), t.signal);
      const pending = session.query('DO SLEEP(600)');
      session[Symbol.dispose]();
      await assert.rejects(pending, { name: 'Unavailable' });
      await assert.rejects(session.query('DO 1'), { name: 'Unavailable' });
    },
  );
});
