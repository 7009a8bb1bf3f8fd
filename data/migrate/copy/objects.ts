import { edited, removal, tokenize } from '../../../common/sql/dump-tokens.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { literal, literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { disabledEvent } from '../ddl/scheduled-event.ts';
import { Broken, Rejected } from '../errors.ts';
import { type MigrationSession, translated } from '../session.ts';
import { droppedDefaults } from './dropped-defaults.ts';
import { LOAD_SETTINGS } from './writer.ts';

/** A table, view, routine, trigger or event. */
export interface SchemaObject {
  readonly type: string;
  readonly database: string;
  readonly name: string;
  readonly path: string;
  /** The `sql_mode` of a stored program. */
  readonly mode: string | undefined;
  /** The CREATE statement as latin1, one character per byte. */
  readonly sql: string;
  /** SET assignments that restore the session settings under which the object was created. */
  readonly settings: readonly string[];
  /**
   * The database's default collation when the object was created. The variables of a stored program
   * inherit this collation.
   */
  readonly collation: string | undefined;
}

/**
 * The object kinds in creation order, each with its information_schema view, type expression and
 * sort key.
 */
const KINDS = [
  ['TABLE', "IF(TABLE_TYPE = 'VIEW', NULL, 'TABLE')", 'name'],
  ['ROUTINE', 'ROUTINE_TYPE', 'name'],
  ['TABLE', "IF(TABLE_TYPE = 'VIEW', 'VIEW', NULL)", 'name'],
  ['TRIGGER', "'TRIGGER'", 'ACTION_ORDER'],
  ['EVENT', "'EVENT'", 'name'],
] as const;

const SETTINGS = ['sql_mode', 'time_zone', 'character_set_client', 'collation_connection'];

/**
 * Adapts a CREATE statement for the copy. A scheduled event is created disabled, and a table loses
 * the options that refer to files on the source server.
 */
function adapted(type: string, sql: string, mode = ''): string {
  const quoting = { hasEscapes: true, hasAnsiQuotes: mode.includes('ANSI_QUOTES') };
  if (type === 'EVENT') return disabledEvent(sql, quoting);
  if (type !== 'TABLE') return sql;
  const tokens = [...tokenize(sql, quoting)];
  const options = tokens.flatMap(({ word }, at) => {
    const end = at + (tokens[at + 1]?.word === '=' ? 3 : 2);
    if (word === 'TABLESPACE') return tokens.slice(at, end);
    return word === 'DIRECTORY' ? tokens.slice(at - 1, end) : [];
  });
  return edited(sql, removal(options));
}

/**
 * Runs SHOW CREATE, and returns the raw bytes as latin1 strings. A stored program's definition
 * cannot be decoded as UTF-8, because it is in the character set of the client that created the
 * program.
 */
async function showCreate(reader: MigrationSession, what: string): Promise<Record<string, string>> {
  const [rows] = await reader.connection
    .query({ sql: bytesOf(`SHOW CREATE ${what}`), typeCast: (field) => field.string('latin1') })
    .catch((error: unknown) => Promise.reject(translated(reader.server, error)));
  return (rows as Record<string, string>[])[0] ?? {};
}

function refuseZone(path: string): never {
  throw new Broken(
    `Cannot copy the event ${path}: the cluster has no time zone with the rules of the source's SYSTEM zone. ` +
      'Create the event again with a named or numeric time_zone.',
  );
}

export const readDatabases = (
  reader: MigrationSession,
  databases: readonly string[],
): Promise<readonly Readonly<Record<'name' | 'collation', string>>[]> =>
  reader.query(`SELECT SCHEMA_NAME AS name, DEFAULT_COLLATION_NAME AS collation
    FROM information_schema.SCHEMATA WHERE SCHEMA_NAME IN ${literals(databases)}`);

interface Listener {
  readonly onProgress: (objects: number) => void;
  /** Called for an object that cannot be read, which is then left out. */
  readonly onError: (type: string, path: string, error: Rejected | Broken) => void;
}

/**
 * Reads the definitions of the source's schema objects. The list of objects comes from the `reader`
 * session's snapshot. The definitions are the current ones, and may be newer than that snapshot.
 */
export async function readObjects(
  reader: MigrationSession,
  databases: readonly string[],
  systemZone: string | undefined,
  listener?: Listener,
): Promise<readonly SchemaObject[]> {
  const objects: SchemaObject[] = [];
  const skip = (type: string, path: string, error: unknown): void => {
    if (!listener || !(error instanceof Rejected || error instanceof Broken)) throw error;
    listener.onError(type, path, error);
  };
  await reader.query('SAVEPOINT objects');
  for (const [kind, typeOf, order] of KINDS) {
    const rows = await reader.query<{ db: string; name: string; type: string }>(
      `SELECT ${kind}_SCHEMA AS db, ${kind}_NAME AS name, ${typeOf} AS type FROM information_schema.${kind}S
        WHERE ${kind}_SCHEMA IN ${literals(databases)} AND ${typeOf} IS NOT NULL ORDER BY ${order}`,
    );
    for (const { db, name, type } of rows) {
      const path = qualified(db, name);
      listener?.onProgress(objects.length + 1);
      let shown: Record<string, string>;
      try {
        shown = await showCreate(reader, `${type} ${path}`);
        // Release the metadata lock that SHOW CREATE took.
        await reader.query('ROLLBACK TO SAVEPOINT objects');
        shown['time_zone'] &&=
          shown['time_zone'] === 'SYSTEM' ? (systemZone ?? refuseZone(path)) : shown['time_zone'];
      } catch (error) {
        skip(type, path, error);
        continue;
      }
      const sql = Object.entries(shown).find(([key]) => /^(?:Create|SQL) /.test(key))?.[1] ?? '';
      objects.push({
        type,
        database: db,
        name,
        path,
        mode: shown['sql_mode'],
        sql: adapted(type, sql, shown['sql_mode']),
        settings: [
          // Backdate the session's clock for a scheduled event, because MySQL discards a new event
          // whose scheduled time has passed.
          `timestamp = ${type === 'EVENT' ? 1 : 'DEFAULT'}`,
          ...SETTINGS.flatMap((key) =>
            key in shown ? `${key} = ${literal(shown[key] ?? '')}` : [],
          ),
        ],
        collation: shown['Database Collation'],
      });
    }
  }
  return objects;
}

export async function createObject(session: MigrationSession, object: SchemaObject): Promise<void> {
  await session.query(`USE ${quoted(object.database)}`);
  const current = (await session.value('SELECT @@collation_database')) ?? '';
  const { collation = current } = object;
  if (collation !== current) await session.query(`ALTER DATABASE COLLATE ${quoted(collation)}`);
  try {
    await session.query(`SET ${object.settings.join()}`);
    await session.execute(object.sql);
    const alter = object.type === 'TABLE' ? droppedDefaults(object.sql) : undefined;
    if (alter !== undefined) await session.execute(alter);
  } finally {
    await session.query(LOAD_SETTINGS);
    if (collation !== current) await session.query(`ALTER DATABASE COLLATE ${quoted(current)}`);
  }
}

/**
 * Creates the objects in order, but retries a view later, because it can depend on a view that does
 * not exist yet.
 * @returns the errors of all objects that MySQL has rejected
 */
export async function createAll(
  objects: readonly SchemaObject[],
  create: (object: SchemaObject) => Promise<void>,
): Promise<ReadonlyMap<SchemaObject, Rejected>> {
  const failures = new Map<SchemaObject, Rejected>();
  for (let pending = objects; ;) {
    for (const object of pending) {
      failures.delete(object);
      await create(object).catch((error: unknown) => {
        if (!(error instanceof Rejected)) throw error;
        failures.set(object, error);
      });
    }
    const views = [...failures.keys()].filter(({ type }) => type === 'VIEW');
    if (views.length === pending.length) return failures;
    pending = views;
  }
}
