import type { Named } from '../../../common/sql/token-cursor.ts';
import { follow, type FollowOptions } from '../apply/follow.ts';
import { RowsRejected } from '../apply/row-writer.ts';
import type { MigrationPosition } from '../position.ts';
import type { Direction } from '../server.ts';
import { isVisibleTable } from '../statements/catalog.ts';
import { DdlInTheWay } from './bypass.ts';
import { distinct, includes, pathOf } from './names.ts';
import { withRelatives } from './related-tables.ts';
import type { RecopyWriter } from './writer.ts';

/**
 * Records that the tables' content no longer counts. From then on, their changes are skipped, and
 * the tables that reference them are suspect, because they can miss cascades.
 */
export async function abandon(
  writer: RecopyWriter,
  databases: readonly string[],
  tables: readonly Named[],
): Promise<void> {
  const { suspects: known = [] } = await writer.job();
  const names = [...known, ...tables.map(({ name }) => name)];
  const suspects = await writer.change((session) =>
    withRelatives(session, databases, names, 'child'),
  );
  await writer.amend((job) => ({
    tables: distinct([...job.tables, ...tables]),
    abandoned: distinct([...(job.abandoned ?? []), ...tables]),
    suspects,
  }));
}

/** The tables to abandon so that the follower can get past an error; none if that cannot help. */
async function obstaclesOf(
  writer: RecopyWriter,
  databases: readonly string[],
  error: unknown,
): Promise<readonly Named[]> {
  if (!(error instanceof DdlInTheWay || error instanceof RowsRejected)) return [];
  const { tables, abandoned = [], suspects = [] } = await writer.job();
  const intact = tables.filter((table) => !includes(abandoned, table));
  if (!(error instanceof RowsRejected)) return intact;
  // A child can lack its parent row, and a stale child row can restrict a change to a parent.
  const related = await writer.change(async (session) => {
    const names = [...suspects, ...tables.map(({ name }) => name)];
    const children = await withRelatives(session, databases, names, 'child');
    return withRelatives(session, databases, children, 'parent');
  });
  if (!error.tables.every(({ name }) => related.includes(name.toLowerCase()))) return [];
  return intact.length > 0 ? intact : error.tables;
}

/** Applies the origin's changes up to a position, and abandons tables only where that fails. */
export async function advance(
  direction: Direction,
  writer: RecopyWriter,
  until: MigrationPosition,
  options: FollowOptions,
): Promise<void> {
  for (;;) {
    // Stale rows would restrict changes to their parents.
    for (const table of (await writer.job()).abandoned ?? [])
      await writer.change(async (session) => {
        if (await isVisibleTable(session, table)) await session.query(`TRUNCATE ${pathOf(table)}`);
      });
    try {
      return await follow(direction, { ...options, recopy: { owner: writer.owner, until } });
    } catch (error) {
      const tables = await obstaclesOf(writer, direction.databases, error);
      if (tables.length === 0) throw error;
      options.log?.(
        `skipping changes to ${tables.map(pathOf).join(', ')} until they are copied again`,
      );
      await abandon(writer, direction.databases, tables);
    }
  }
}
