import { literal, quoted } from '../../../common/sql/quote.ts';
import { Broken, Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { definitionsOf } from '../snapshot/definitions.ts';
import { StoredRow } from '../stored-row.ts';

/*
 * Records which databases a migration has created on the cluster, so that the migration never drops
 * any other database. Callers must hold APPLY_LOCK (see cursor.ts).
 */

interface Copied {
  /** The migration's ID. */
  readonly id: string;
  readonly databases: readonly string[];
  /** The database being created. After an interruption, it may or may not exist. */
  readonly creating?: string;
}

const COPIED = new StoredRow<Copied>('copied');

async function copiedBy(session: MigrationSession, id: string): Promise<Copied> {
  const copied = (await COPIED.read(session))?.value;
  return copied?.id === id ? copied : { id, databases: [] };
}

/**
 * Creates a database and records it.
 * @throws Broken if the database already exists
 */
export async function createDatabase(
  session: MigrationSession,
  id: string,
  { name, collation }: { readonly name: string; readonly collation: string },
): Promise<void> {
  const existing = `SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ${literal(name)}`;
  if ((await session.value(existing)) !== undefined)
    throw new Broken(
      `Cannot copy ${quoted(name)}: the cluster has a database of that name. Drop it.`,
    );
  const { databases } = await copiedBy(session, id);
  await COPIED.reset(session, { id, databases, creating: name });
  try {
    await session.query(`CREATE DATABASE ${quoted(name)} COLLATE ${quoted(collation)}`);
  } catch (error) {
    if (error instanceof Rejected) await COPIED.reset(session, { id, databases });
    throw error;
  }
  await COPIED.reset(session, { id, databases: [...databases, name] });
}

/** Drops the databases that this migration has created, and no others. */
export async function dropCopiedDatabases(session: MigrationSession, id: string): Promise<void> {
  const { databases, creating } = await copiedBy(session, id);
  const isEmpty = creating !== undefined && (await definitionsOf(session, [creating])).size <= 1;
  const names = isEmpty ? [creating, ...databases] : databases;
  await session.query('SET foreign_key_checks = OFF');
  for (const [at, name] of names.entries()) {
    await session.query(`DROP DATABASE IF EXISTS ${quoted(name)}`);
    await COPIED.reset(session, { id, databases: names.slice(at + 1) });
  }
}
