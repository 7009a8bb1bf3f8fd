import { listed } from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { CURSOR } from '../cursor.ts';
import { Unavailable } from '../errors.ts';
import type { Direction } from '../server.ts';
import { Snapshot } from '../snapshot/snapshot.ts';
import { groupsOf, type Table, tablesOf } from '../snapshot/tables.ts';
import type { CopyProgress } from '../state.ts';
import { dropCopiedDatabases } from './databases.ts';
import { batchesOf } from './rows.ts';
import { copySchema, createObjects, SchemaNotCopied } from './schema.ts';
import { Writer } from './writer.ts';

export interface CopyOptions {
  /** The ID of the migration, which must be in the `copying` phase. */
  readonly id: string;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: CopyProgress) => void;
}

const SCHEMA_ATTEMPTS = 5;

/**
 * Copies a consistent snapshot of the source to the cluster, replacing any partial copy. Then
 * stores the snapshot's binary log position in CURSOR, where replication starts. Does nothing if
 * CURSOR is already set.
 * @throws Unavailable if the copy must be restarted
 */
export const copy = (direction: Direction, options: CopyOptions): Promise<void> =>
  retryingSchema(() => copyOnce(direction, options));

/** Repeats a copy a few times if concurrent DDL may be what made it fail. */
export async function retryingSchema(run: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof SchemaNotCopied) || attempt === SCHEMA_ATTEMPTS) throw error;
    }
  }
}

async function copyOnce(direction: Direction, options: CopyOptions): Promise<void> {
  const { origin, destination, databases } = direction;
  const { id, signal } = options;
  await using snapshot = await Snapshot.connect(origin, signal);
  using writer = new Writer(destination, id, signal);
  if (!(await writer.claim())) return;
  await writer.change((session) => dropCopiedDatabases(session, id));

  const position = await snapshot.beginAtPosition(databases);
  const tables = await tablesOf(snapshot.reader, databases);
  const triggers = await copySchema(snapshot.reader, writer, id, databases);
  await copyRows(snapshot, writer, tables, options);
  await createObjects(writer, triggers);
  await writer.change((session) => CURSOR.reset(session, { position }));
}

export async function copyRows(
  snapshot: Snapshot,
  writer: Writer,
  tables: readonly Table[],
  { onProgress }: Pick<CopyOptions, 'onProgress'>,
): Promise<void> {
  const estimatedBytes = tables.reduce((sum, table) => sum + table.estimatedBytes, 0);
  const progress = { table: '', tablesDone: 0, tables: tables.length, rows: 0, bytes: 0 };
  const report = (): void =>
    onProgress({ ...progress, estimatedBytes: Math.max(estimatedBytes, progress.bytes) });

  for (const group of groupsOf(tables)) {
    await snapshot.holding(group, async (changed) => {
      if (changed.length > 0) {
        const names = listed(changed.map(({ path }) => path));
        throw new Unavailable(
          `The copy starts again, because DDL changed ${names} before it was read`,
        );
      }
      for (const table of group) {
        progress.table = `${table.database}.${table.name}`;
        for await (const batch of await batchesOf(snapshot.reader, table)) {
          await writer.insert(batch);
          progress.rows += batch.rows;
          progress.bytes += batch.bytes;
          report();
        }
        progress.tablesDone += 1;
        report();
      }
    });
  }
}
