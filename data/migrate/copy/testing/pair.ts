import { waitFor } from '../../../../drills/harness/wait.ts';
import type { PlainServer } from '../../../../testing/harness/stock-server.ts';
import { follow } from '../../apply/follow.ts';
import { followFromNow } from '../../ddl/testing/following.ts';
import { MigrationSession } from '../../session.ts';
import { MIGRATION } from '../../state.ts';
import { verify } from '../../verify/verify.ts';
import { copy } from '../copy.ts';

/**
 * Test fixture: creates the database `shop` on `source`, and returns helpers that copy it to
 * `cluster` and verify the copy.
 */
export async function migration(source: PlainServer, cluster: PlainServer, seed: string) {
  const stop = new AbortController();
  const { signal } = stop;
  const databases = ['shop'];
  const direction = { origin: source.as('source'), destination: cluster.as('cluster'), databases };
  await source.sql(`DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop; ${seed}`);
  await cluster.sql('DROP DATABASE IF EXISTS shop; DROP DATABASE IF EXISTS holdfast_follow');
  const session = await MigrationSession.open(direction.destination, signal);
  const id = 'first';
  await MIGRATION.reset(session, { id, source: '', phase: 'copying', databases, wayBack: false });
  let following: Promise<void> | undefined;
  const run = () => copy(direction, { id, signal, onProgress: () => undefined });

  return {
    direction,
    session,
    signal,
    copy: run,
    /** Turns the direction around, as a cutover with a way back does. */
    async turnAround(): Promise<void> {
      [direction.origin, direction.destination] = [direction.destination, direction.origin];
      await source.sql('DROP DATABASE IF EXISTS holdfast_follow');
      await followFromNow(direction, signal);
    },
    /**
     * Runs the copy. As soon as `query` returns a row on the cluster, pauses the copy between two
     * writes, runs `action`, and resumes.
     */
    async copyAround(query: string, action: () => Promise<unknown>): Promise<void> {
      const interrupt = async (): Promise<void> => {
        const step = async (): Promise<boolean> => {
          await session.query("DO RELEASE_ALL_LOCKS(), GET_LOCK('holdfast.follow', 60)");
          return (await session.query(query)).length > 0;
        };
        await waitFor(query, step, 60_000, 5);
        await action();
        await session.query('DO RELEASE_ALL_LOCKS()');
      };
      await Promise.all([run(), interrupt()]);
    },
    async differences(
      report: (text: string) => unknown = () => undefined,
    ): Promise<readonly string[]> {
      following ??= follow(direction, { signal, onLag: () => undefined });
      const result = await Promise.race([verify(direction, { signal, report }), following]);
      return result?.differences ?? ['the follower has ended'];
    },
    async [Symbol.asyncDispose](): Promise<void> {
      stop.abort();
      await following?.catch(() => undefined);
    },
  };
}
