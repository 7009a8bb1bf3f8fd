import { incompatibleObjects } from '../../../common/sql/incompatible.ts';
import { literals } from '../../../common/sql/quote.ts';
import { refuse } from '../check/finding.ts';
import { fullText } from '../check/fulltext.ts';
import { generatedValues } from '../check/generated.ts';
import { lossyDefaults, lossyLabels } from '../check/lossy-definitions.ts';
import { idleEvents, references } from '../check/objects.ts';
import { preparedTransactions } from '../check/settings.ts';
import { type Cursor, CURSOR } from '../cursor.ts';
import { Refused } from '../errors.ts';
import { pathOf } from '../recopy/names.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';

/** @throws Refused while tables are being copied again, because they may be incomplete */
export async function refuseRecopy(destination: MigrationSession): Promise<Cursor | undefined> {
  const cursor = (await CURSOR.read(destination))?.value;
  if (cursor?.recopy === undefined) return cursor;
  throw new Refused(
    `The new copy of ${cursor.recopy.tables.map(pathOf).join(', ')} is not complete. Check npx holdfast migrate status.`,
  );
}

const lastDdlOn = async (destination: MigrationSession): Promise<string> =>
  (await refuseRecopy(destination))?.lastDdl ?? '';

/**
 * Repeats some of the schema compatibility checks from the start of the migration, because DDL
 * might have changed the schema since then. Comparing the source's data with the cluster's would
 * not reveal such incompatibilities.
 * @returns the ID of the last applied DDL transaction, for {@link refuseDdlSince}
 * @throws Refused if a check fails
 */
export async function recheck(direction: Direction, signal: AbortSignal): Promise<string> {
  const { databases } = direction;
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  const lastDdl = await lastDdlOn(destination);
  const isForward = origin.server.kind === 'source';
  // The checks in `forward` apply only when replicating from the source to the cluster. They look
  // for problems caused by copying the schema, or by leaving some databases behind. Replicating
  // back to the source after a cutover does neither.
  const forward = isForward ? [lossyDefaults, lossyLabels, references, idleEvents] : [];
  for (const inspect of [generatedValues, ...forward])
    refuse(await inspect({ source: origin, databases }));
  const [source, cluster] = isForward ? [origin, destination] : [destination, origin];
  refuse(await fullText({ source, cluster, databases }));
  if (isForward && lastDdl !== '') await refuseIncompatible(source, cluster, databases);
  return lastDdl;
}

/**
 * Refuses stored objects that the cluster's newer MySQL has created, but would fail to run, such as
 * those that pass a number to MD5(). The follower applies them, so they can be fixed on the source.
 */
async function refuseIncompatible(
  source: MigrationSession,
  cluster: MigrationSession,
  databases: readonly string[],
): Promise<void> {
  const isNew = 'SELECT 0 /*!90600 + 1 */';
  if ((await source.value(isNew)) === '1' || (await cluster.value(isNew)) === '0') return;
  const query = async (sql: string): Promise<readonly unknown[]> =>
    (await source.query(sql)).map((row): unknown => JSON.parse(Object.values(row).join()));
  const problems = await incompatibleObjects(query, `IN ${literals(databases)}`);
  if (problems.length > 0) throw new Refused(problems.join('\n'));
}

/**
 * Checks that no DDL was replicated since the verification. Call this during a cutover, once writes
 * are stopped and the destination has caught up. This check reads only one row, to keep the write
 * pause short; the duration of {@link recheck} grows with the number of tables.
 * @throws Refused if DDL was replicated
 */
export async function refuseDdlSince(
  destination: MigrationSession,
  lastDdl: string,
): Promise<void> {
  if ((await lastDdlOn(destination)) !== lastDdl)
    throw new Refused('DDL has run since the verification. Pause it during the cutover.');
}

/**
 * Checks that the source has no prepared XA transactions. If a transaction was prepared before the
 * initial copy's snapshot, its rows are in neither the copy nor the binlog stream. Comparing the
 * servers detects the missing rows only if the comparison starts after the transaction commits.
 * @throws Refused if an XA transaction is prepared
 */
export async function refusePrepared({ origin }: Direction, signal: AbortSignal): Promise<void> {
  if (origin.kind !== 'source') return;
  using source = await MigrationSession.open(origin, signal);
  refuse(await preparedTransactions({ source }));
}
