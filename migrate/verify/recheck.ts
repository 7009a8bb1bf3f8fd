import { refuse } from '../check/finding.ts';
import { fullText } from '../check/fulltext.ts';
import { generatedValues } from '../check/generated.ts';
import { lossyDefaults, lossyLabels } from '../check/lossy.ts';
import { idleEvents, references } from '../check/objects.ts';
import { preparedTransactions } from '../check/settings.ts';
import { CURSOR } from '../cursor.ts';
import { Refused } from '../errors.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';

const lastDdlOn = async (destination: MigrationSession): Promise<string> =>
  (await CURSOR.read(destination))?.value.lastDdl ?? '';

/**
 * Repeats the checks for what DDL can have added since the start, and no comparison would show.
 * @returns the argument for {@link refuseDdlSince}
 * @throws Refused
 */
export async function recheck(direction: Direction, signal: AbortSignal): Promise<string> {
  const { databases } = direction;
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  const lastDdl = await lastDdlOn(destination);
  const isForward = origin.server.kind === 'source';
  // The way back makes no copy, and the source still has its other databases.
  const forward = isForward ? [lossyDefaults, lossyLabels, references, idleEvents] : [];
  for (const inspect of [generatedValues, ...forward])
    refuse(await inspect({ source: origin, databases }));
  const [source, cluster] = isForward ? [origin, destination] : [destination, origin];
  refuse(await fullText({ source, cluster, databases }));
  return lastDdl;
}

/**
 * Call it under the fence, when the destination has caught up. It reads one row, whereas another
 * {@link recheck} would pause writes for longer with each table.
 * @throws Refused
 */
export async function refuseDdlSince(
  destination: MigrationSession,
  lastDdl: string,
): Promise<void> {
  if ((await lastDdlOn(destination)) !== lastDdl)
    throw new Refused('DDL has run since the verification. Pause it during the cutover.');
}

/**
 * A transaction that was prepared before the copy's snapshot has its rows neither in the copy nor in
 * the stream. Only a comparison that begins after its commit finds them missing.
 * @throws Refused
 */
export async function refusePrepared({ origin }: Direction, signal: AbortSignal): Promise<void> {
  if (origin.kind !== 'source') return;
  using source = await MigrationSession.open(origin, signal);
  refuse(await preparedTransactions({ source }));
}
