import assert from 'node:assert/strict';
import type { PlainServer } from '../../../../testing/harness/stock-server.ts';
import { CURSOR } from '../../cursor.ts';
import { currentPosition } from '../../position.ts';
import type { Direction } from '../../server.ts';
import { MigrationSession } from '../../session.ts';
import { follow } from '../follow.ts';
import { untilApplied } from '../wait-for-position.ts';

const SCHEMA = `DROP DATABASE IF EXISTS app; DROP DATABASE IF EXISTS other;
  CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY, n INT);
  CREATE DATABASE other; CREATE TABLE other.t LIKE app.t`;
const ACCOUNT = `CREATE USER IF NOT EXISTS applier;
  GRANT REPLICATION_APPLIER, SESSION_VARIABLES_ADMIN, REPLICATION CLIENT, REPLICATION SLAVE ON *.* TO applier;
  GRANT ALL ON app.* TO applier; GRANT ALL ON holdfast_follow.* TO applier`;

/**
 * Prepares two servers for a test that replicates from `origin` to `destination`. Creates the
 * database `app` on both. Stores the current binary log position of `origin` on `destination`, as
 * the point where replication starts.
 */
export async function link(origin: PlainServer, destination: PlainServer, schema = 'DO 0') {
  const end = new AbortController();
  const { signal } = end;
  await origin.sql(`${SCHEMA}; USE app; ${schema}`);
  await destination.sql(`${ACCOUNT}; ${SCHEMA}; USE app; ${schema}`);
  const session = await MigrationSession.open(destination.as('cluster'), signal);
  async function position() {
    using reader = await MigrationSession.open(origin.as('source'), signal);
    return await currentPosition(reader);
  }
  await CURSOR.reset(session, { position: await position() });
  const direction = {
    origin: origin.as('source'),
    destination: destination.as('cluster', { user: 'applier' }),
    databases: ['app'],
  };

  function start(overrides: Partial<Direction> = {}) {
    const stop = new AbortController();
    const lags: number[] = [];
    const options = {
      signal: AbortSignal.any([signal, stop.signal]),
      onLag: (lag: number) => lags.push(lag),
    };
    const ended = follow({ ...direction, ...overrides }, options);
    const settled = ended.catch(() => undefined);
    return {
      ended,
      lags,
      caughtUp: async () => {
        const target = await position();
        return Promise.race([ended, untilApplied(session, target, signal)]);
      },
      async [Symbol.asyncDispose]() {
        stop.abort();
        await settled;
      },
    };
  }

  return {
    session,
    signal,
    position,
    start,
    /** Runs statements on the origin, then runs a follower until it has applied them. */
    async apply(sql: string) {
      await origin.sql(`USE app; ${sql}`);
      await using follower = start();
      await follower.caughtUp();
    },
    /** Returns the IDs in `app.t` on the destination. */
    ids: () => session.value('SELECT GROUP_CONCAT(id ORDER BY id) FROM app.t'),
    async assertEqual(query: string) {
      assert.deepEqual(await destination.sql(query), await origin.sql(query));
    },
    [Symbol.dispose]: () => end.abort(),
  };
}
