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
 * Repeats the checks for problems that DDL may have introduced since the start, and that comparing
 * the sides would not reveal.
 * @returns the argument for {@link refuseDdlSince}
 * @throws Refused
 */
export async function recheck(direction: Direction, signal: AbortSignal): Promise<string> {
  const { databases } = direction;
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  const lastDdl = await lastDdlOn(destination);
  const isForward = origin.server.kind === 'source';
  // These checks apply only from the source to the cluster. Replicating back copies no schema, and
  // the source still has the databases that were not migrated.
  const forward = isForward ? [lossyDefaults, lossyLabels, references, idleEvents] : [];
  for (const inspect of [generatedValues, ...forward])
    refuse(await inspect({ source: origin, databases }));
  const [source, cluster] = isForward ? [origin, destination] : [destination, origin];
  refuse(await fullText({ source, cluster, databases }));
  return lastDdl;
}

/**
 * Fails if DDL was replicated since the verification. Call this during a cutover, once writes are
 * stopped and the destination has caught up. It reads one row, whereas repeating {@link recheck}
 * would pause writes for longer the more tables there are.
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
 * Fails if the source has prepared XA transactions. If one was prepared before the copy's snapshot,
 * its rows are in neither the copy nor the stream, and only a comparison that starts after its
 * commit detects that.
 * @throws Refused
 */
export async function refusePrepared({ origin }: Direction, signal: AbortSignal): Promise<void> {
  if (origin.kind !== 'source') return;
  using source = await MigrationSession.open(origin, signal);
  refuse(await preparedTransactions({ source }));
}
