import { test } from 'node:test';
import { startPlainServer } from '../testing/plain-server.ts';
import { testRoundTrip } from './testing/round-trip.ts';

test('accounts and events move there and back', async (t) => {
  const servers = await Promise.all([
    startPlainServer(),
    startPlainServer({ options: ['--partial-revokes'] }),
  ]);
  await using source = servers[0];
  await using cluster = servers[1];
  await testRoundTrip(t, source, { ...cluster, server: cluster.as('cluster') });
});
