import { listed } from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { Broken, Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { compareDefinitions } from '../snapshot/compare.ts';
import { createDatabase } from './databases.ts';
import {
  createAll,
  createObject,
  readDatabases,
  readObjects,
  type SchemaObject,
} from './objects.ts';
import { systemZoneOn } from './time-zone.ts';
import type { Writer } from './writer.ts';

/**
 * Thrown when the definition of a table or stored object cannot be copied. One possible cause is
 * DDL that ran on the source just after the migration took its snapshot. In that case, repeating
 * the copy can succeed.
 */
export class SchemaNotCopied extends Broken {
  constructor(what: string, reason: string) {
    super(`Cannot copy ${what}. ${reason} Change or drop it on the source.`);
  }
}

/** @throws SchemaNotCopied that names all objects that fail, and the error of the first */
export async function createObjects(
  writer: Writer,
  objects: readonly SchemaObject[],
): Promise<void> {
  const failures = await createAll(objects, (object) =>
    writer.change((session) => createObject(session, object)),
  );
  const [first] = failures.values();
  const names = [...failures.keys()].map(({ type, path }) => `${type.toLowerCase()} ${path}`);
  if (first !== undefined) throw new SchemaNotCopied(`the ${listed(names)}`, first.message);
}

/**
 * Creates all schema objects on the cluster, and compares them with the source's snapshot, to
 * detect problems before rows are copied. The triggers are then dropped again, so that copied rows
 * do not fire them.
 * @returns the dropped triggers
 */
export async function copySchema(
  reader: MigrationSession,
  writer: Writer,
  id: string,
  databases: readonly string[],
): Promise<readonly SchemaObject[]> {
  const zone = await writer.change((session) => systemZoneOn(session, reader));
  const objects = await readObjects(reader, databases, zone).catch((error: unknown) => {
    throw error instanceof Rejected ? new SchemaNotCopied('a definition', error.message) : error;
  });
  const schemata = await readDatabases(reader, databases);
  if (schemata.length < databases.length)
    throw new Broken(`The source no longer has all of ${listed(databases)}. Cancel the migration.`);
  for (const one of schemata) await writer.change((session) => createDatabase(session, id, one));
  await createObjects(writer, objects);

  const unequal = await writer.change((session) =>
    compareDefinitions(reader, session, session, databases),
  );
  if (unequal.length > 0)
    throw new SchemaNotCopied(`the ${listed(unequal)}`, 'The cluster stores another definition.');

  const triggers = objects.filter(({ type }) => type === 'TRIGGER');
  for (const { path } of triggers)
    await writer.change((session) => session.query(`DROP TRIGGER ${path}`));
  return triggers;
}
