/*
 * Copies single tables again. The follower stops at the position of a new snapshot of the origin,
 * replaces the tables with the snapshot's, and continues, so one cursor always describes all tables.
 * An interrupted attempt starts again with another snapshot. See docs/internals/migration.md.
 */

import type { Named } from '../../../common/sql/token-cursor.ts';
import { follow, type FollowOptions } from '../apply/follow.ts';
import { type CopyOptions, retryingSchema } from '../copy/copy.ts';
import { CURSOR } from '../cursor.ts';
import { briefly } from '../cutover/watch.ts';
import { currentPosition } from '../position.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { READ_SETTINGS, Snapshot } from '../snapshot/snapshot.ts';
import { tablesOf } from '../snapshot/tables.ts';
import { abandon, advance } from './advance.ts';
import { withOtherDefinitions, withOtherRows } from './compare.ts';
import { completed } from './job.ts';
import { includes, pathOf } from './names.ts';
import { withRelatives } from './related-tables.ts';
import { objectsOf, replaceTables } from './replace.ts';
import { RecopyWriter } from './writer.ts';

type Options = FollowOptions & Pick<CopyOptions, 'onProgress'>;

/** Like {@link follow}, but also copies tables again whenever the cursor asks for that. */
export async function followAndRecopy(direction: Direction, options: Options): Promise<void> {
  for (;;) {
    const cursor = await briefly(direction.destination, options.signal, (session) =>
      CURSOR.read(session),
    );
    if (cursor === undefined) return;
    options.onCursor?.(cursor.value);
    if (cursor.value.recopy === undefined) await follow(direction, options);
    else await retryingSchema(() => recopy(direction, options));
  }
}

async function recopy(direction: Direction, options: Options): Promise<void> {
  const { origin, destination, databases } = direction;
  const { signal, log } = options;
  using writer = new RecopyWriter(destination, signal);
  await writer.claim();
  // Catch up first, to keep the snapshot short-lived.
  await advance(direction, writer, await briefly(origin, signal, currentPosition), options);
  await using snapshot = await Snapshot.connect(origin, signal);
  await advance(direction, writer, await snapshot.beginAtPosition(databases), options);

  const tables = await tablesToReplace(direction, snapshot, writer, signal);
  const names = tables.map(pathOf).join(', ');
  log?.(`copying again: ${names}`);
  const objects = await objectsOf(snapshot, writer, tables);
  await abandon(writer, databases, tables);
  await replaceTables(snapshot, writer, { tables, objects }, options);
  await writer.update((cursor, job) => completed(cursor, job, tables));
  log?.(`copied again: ${names}`);
}

/** The requested and the abandoned tables, and the suspect ones that differ from the snapshot. */
async function tablesToReplace(
  { destination, databases }: Direction,
  snapshot: Snapshot,
  writer: RecopyWriter,
  signal: AbortSignal,
): Promise<readonly Named[]> {
  const { tables, suspects } = await writer.job();
  if (suspects === undefined) return tables;
  const names = new Set(await withRelatives(snapshot.reader, databases, suspects, 'child'));
  const isSuspect = (table: Named): boolean =>
    names.has(table.name.toLowerCase()) && !includes(tables, table);
  using session = await MigrationSession.open(destination, signal);
  await session.query(READ_SETTINGS);
  const redefined = (await withOtherDefinitions(snapshot, session, databases)).filter(isSuspect);
  const others = (await tablesOf(snapshot.reader, databases)).filter(
    (table) => isSuspect(table) && !includes(redefined, table),
  );
  return [...tables, ...redefined, ...(await withOtherRows(snapshot, session, others))];
}
