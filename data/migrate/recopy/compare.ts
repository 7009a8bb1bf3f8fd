import { differences } from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { rowsFingerprint } from '../../../common/servers/mysql/fingerprints/row-fingerprint.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { Unavailable } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { definitionsOf } from '../snapshot/definitions.ts';
import { tablesWith } from '../snapshot/owners.ts';
import type { Snapshot } from '../snapshot/snapshot.ts';
import { groupsOf, type Table } from '../snapshot/tables.ts';

/* Compares a snapshot of the origin with a destination that is paused at the same position. */

/** The tables whose definitions or triggers differ, or that only one side has. */
export async function withOtherDefinitions(
  { reader }: Snapshot,
  destination: MigrationSession,
  databases: readonly string[],
): Promise<readonly Named[]> {
  const unequal = differences(
    await definitionsOf(reader, databases),
    await definitionsOf(destination, databases),
  );
  return tablesWith([reader, destination], databases, unequal);
}

export async function withOtherRows(
  snapshot: Snapshot,
  destination: MigrationSession,
  tables: readonly Table[],
): Promise<readonly Table[]> {
  const found: Table[] = [];
  for (const group of groupsOf(tables))
    await snapshot.holding(group, async ([changed]) => {
      if (changed) throw new Unavailable(`DDL changed ${changed.path} before it was compared`);
      for (const table of group) {
        const [one, other] = await Promise.all([
          rowsFingerprint(snapshot.reader, table, { hasJsonTypes: true }),
          rowsFingerprint(destination, table, { hasJsonTypes: true }),
        ]);
        if (one !== other) found.push(table);
      }
    });
  return found;
}
