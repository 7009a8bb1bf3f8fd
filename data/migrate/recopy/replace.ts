import { literals, qualified } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { parseName } from '../access/accounts.ts';
import { type CopyOptions, copyRows } from '../copy/copy.ts';
import { readObjects, type SchemaObject } from '../copy/objects.ts';
import { createObjects, SchemaNotCopied } from '../copy/schema.ts';
import { isForeign } from '../ddl/definer.ts';
import { Broken, Rejected } from '../errors.ts';
import type { Snapshot } from '../snapshot/snapshot.ts';
import { tablesOf } from '../snapshot/tables.ts';
import { withOtherDefinitions } from './compare.ts';
import { includes, pathOf } from './names.ts';
import type { RecopyWriter } from './writer.ts';

const databasesOf = (tables: readonly Named[]): readonly string[] => [
  ...new Set(tables.map(({ database }) => database)),
];

/**
 * Reads the definitions of the tables and their triggers.
 * @throws Broken if a trigger would get the privileges of one of the cluster's own accounts
 */
export async function objectsOf(
  { reader }: Snapshot,
  writer: RecopyWriter,
  tables: readonly Named[],
): Promise<readonly SchemaObject[]> {
  const databases = databasesOf(tables);
  const wanted = new Set(tables.map((table) => `TABLE ${pathOf(table)}`));
  const triggers = await reader.query<Named & Record<'object' | 'definer', string>>(`SELECT
      TRIGGER_SCHEMA AS 'database', EVENT_OBJECT_TABLE AS name, TRIGGER_NAME AS object, DEFINER AS definer
    FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA IN ${literals(databases)}`);
  for (const { database, object, definer } of triggers.filter((one) => includes(tables, one))) {
    const path = qualified(database, object);
    const { user } = parseName(definer);
    if (
      reader.server.kind === 'source' &&
      (await writer.change((session) => isForeign(session, user)))
    )
      throw new Broken(
        `Cannot copy the trigger ${path}: its definer ${user} is one of the cluster's own accounts. Use the application's account as the definer.`,
      );
    wanted.add(`TRIGGER ${path}`);
  }
  const objects = await readObjects(reader, databases, 'SYSTEM').catch((error: unknown) => {
    throw error instanceof Rejected ? new SchemaNotCopied('a definition', error.message) : error;
  });
  return objects.filter(({ type, path }) => wanted.has(`${type} ${path}`));
}

/**
 * Replaces abandoned tables with those of the snapshot, or only drops them if it has none. Foreign
 * key checks are off, so other tables keep their rows, and their keys refer to the new tables.
 */
export async function replaceTables(
  snapshot: Snapshot,
  writer: RecopyWriter,
  {
    tables,
    objects,
  }: { readonly tables: readonly Named[]; readonly objects: readonly SchemaObject[] },
  options: Pick<CopyOptions, 'onProgress'>,
): Promise<void> {
  const databases = databasesOf(tables);
  for (const table of tables)
    await writer.change((session) => session.query(`DROP TABLE IF EXISTS ${pathOf(table)}`));
  await createObjects(writer, objects);
  // SHOW CREATE does not read from the snapshot, so a definition may be too new.
  const unequal = await writer.change((session) =>
    withOtherDefinitions(snapshot, session, databases),
  );
  const wrong = unequal.find((table) => includes(tables, table));
  if (wrong)
    throw new SchemaNotCopied(`the table ${pathOf(wrong)}`, 'Its copy has another definition.');

  const triggers = objects.filter(({ type }) => type === 'TRIGGER');
  for (const { path } of triggers)
    await writer.change((session) => session.query(`DROP TRIGGER ${path}`));
  const all = await tablesOf(snapshot.reader, databases);
  await copyRows(
    snapshot,
    writer,
    all.filter((table) => includes(tables, table)),
    options,
  );
  await createObjects(writer, triggers);
}
