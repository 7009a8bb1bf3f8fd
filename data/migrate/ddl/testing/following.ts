import { follow } from '../../apply/follow.ts';
import { untilApplied } from '../../apply/wait-for-position.ts';
import { CURSOR } from '../../cursor.ts';
import { currentPosition } from '../../position.ts';
import type { Direction } from '../../server.ts';
import { MigrationSession } from '../../session.ts';

/**
 * Makes replication start at the current end of the origin's binary log, skipping the initial copy.
 */
export async function followFromNow(
  { origin, destination }: Direction,
  signal: AbortSignal,
): Promise<void> {
  using from = await MigrationSession.open(origin, signal);
  using to = await MigrationSession.open(destination, signal);
  await CURSOR.reset(to, { position: await currentPosition(from) });
}

/**
 * Runs a follower until it reaches the end of the origin's log.
 * @throws any error from the follower
 */
export async function catchUp(direction: Direction, outer: AbortSignal): Promise<void> {
  const stop = new AbortController();
  const signal = AbortSignal.any([outer, stop.signal]);
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  const reached = untilApplied(destination, await currentPosition(origin), signal);
  await Promise.race([reached, follow(direction, { signal, onLag() {} })]).finally(() =>
    stop.abort(),
  );
}
