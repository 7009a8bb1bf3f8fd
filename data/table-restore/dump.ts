import { randomUUID } from 'node:crypto';
import { nearest } from '../../common/config/suggest.ts';
import { Problem } from '../../common/errors/problem.ts';
import { storedName } from '../../common/mysql/stored-names.ts';
import { bytesOf } from '../../common/sql/latin1.ts';
import { literal, quoted } from '../../common/sql/quote.ts';
import { printable } from '../../common/terminal/printable.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import { droppedDefaults } from '../migrate/copy/dropped-defaults.ts';
import { readDatabases, readObjects, type SchemaObject } from '../migrate/copy/objects.ts';
import { batchesOf } from '../migrate/copy/rows.ts';
import type { MigrationSession } from '../migrate/session.ts';
import { READ_SETTINGS } from '../migrate/snapshot/snapshot.ts';
import { tablesOf } from '../migrate/snapshot/tables.ts';
import { notFound } from './absent-name.ts';
import { definitionOfCopy } from './copy-definition.ts';
import { exactDefinition, exactView } from './exact-definition.ts';
import type { ExportRequest } from './request.ts';
import { rowGroups } from './row-groups.ts';
import { settingsSql, USUAL_SETTINGS } from './writer-settings.ts';

/*
 * Writes a dump for data/import/. It reads rows as an online migration does, because mysqldump rounds
 * FLOAT values and loses the types inside JSON documents. All text is latin1, one character per byte.
 */

/** An import refuses a dump that has this header and lacks the footer. */
const HEADER = `SET @old_sql_mode = @@sql_mode;
SET NAMES utf8mb4;
${settingsSql(USUAL_SETTINGS)}, foreign_key_checks = 0;
SET explicit_defaults_for_timestamp = ON, sql_generate_invisible_primary_key = OFF;
`;
const FOOTER = 'SET sql_mode = @old_sql_mode;\n';

/** Reads the definitions that the request asks for, without those that the destination has. */
async function select(
  reader: MigrationSession,
  { database, table, isCopy, existing }: ExportRequest,
  progress: Progress,
): Promise<readonly SchemaObject[]> {
  const all = await readObjects(reader, [database], 'SYSTEM', {
    onProgress: () => undefined,
    onError: (type, path, error) => {
      if (table !== undefined) return;
      if (type !== 'VIEW') throw error;
      progress.done('Warning', `skipped the view ${path}, which cannot be read. ${error.message}`);
    },
  });
  const triggers = await reader.query<{ name: string; owner: string }>(
    `SELECT TRIGGER_NAME AS name, EVENT_OBJECT_TABLE AS owner FROM information_schema.TRIGGERS
      WHERE TRIGGER_SCHEMA = ${literal(database)}`,
  );
  const owners = new Map(triggers.map(({ name, owner }) => [name, owner]));
  const kept = new Set(existing);
  const isWanted = (name: string): boolean =>
    table === undefined ? !kept.has(`TABLE ${name}`) : name === table;
  return all.filter(({ type, name }) => {
    if (type === 'TABLE') return isWanted(name);
    if (type === 'TRIGGER') return isWanted(owners.get(name) ?? '') && !(isCopy && table);
    return table === undefined && !kept.has(`${type} ${name}`);
  });
}

async function* tableText(
  reader: MigrationSession,
  table: SchemaObject,
  { isCopy, newTable }: ExportRequest,
  progress: Progress,
): AsyncGenerator<string> {
  const exact = { ...table, sql: await exactDefinition(reader, table) };
  const sql = isCopy ? definitionOfCopy(exact.sql, newTable) : exact.sql;
  for (const statement of [sql, droppedDefaults(sql) ?? []].flat()) yield `${statement};\n`;
  let rows = 0;
  let inexactRows = 0;
  for await (const { settings, condition, isExact, rowsAfter } of rowGroups(reader, exact)) {
    if (settings !== USUAL_SETTINGS) yield `${settingsSql(settings)};\n`;
    for await (const batch of await batchesOf(reader, { ...table, estimatedBytes: 0 }, condition)) {
      for (const statement of batch.statements(quoted(newTable ?? table.name)))
        yield `${statement};\n`;
      rows += batch.rows;
      if (!isExact) inexactRows += batch.rows;
      progress.busy('Backup', `reading ${table.name}: ${rows.toLocaleString('en-US')} rows`);
    }
    if (rows !== (rowsAfter ?? rows))
      throw new Problem(
        `Read ${rows} rows of ${printable(table.name)} instead of ${rowsAfter}. Restore everything into a new data directory instead.`,
        { code: 'RESTORE_FAILED' },
      );
    if (settings !== USUAL_SETTINGS) yield `${settingsSql(USUAL_SETTINGS)};\n`;
  }
  if (inexactRows > 0)
    progress.done(
      'Warning',
      `generated values change in up to ${inexactRows.toLocaleString('en-US')} rows of ${table.name}, because no session of this cluster ` +
        'computes the ones in the backup. To read those, restore everything into a new data directory.',
    );
}

/** An import evaluates only plain strings in these settings. */
const plain = (setting: string): string =>
  setting.replace(
    /_utf8mb4 x'(\w*)'/,
    (_, hex: string) => `'${Buffer.from(hex, 'hex').toString()}'`,
  );

function objectText({ sql, settings, collation }: SchemaObject): string {
  const delimiter = `$${randomUUID().slice(0, 8)}$`;
  const assignments = settings.filter((one) => !one.startsWith('timestamp')).map(plain);
  const mode = assignments.some((one) => one.startsWith('sql_mode')) ? [] : ["sql_mode = ''"];
  const alter = collation === undefined ? '' : `ALTER DATABASE COLLATE ${collation};\n`;
  return `${alter}SET ${[...mode, ...assignments].join(', ')};
DELIMITER ${delimiter}\n${sql}\n${delimiter}\nDELIMITER ;\n`;
}

/**
 * Yields the dump of a table or a database. Its events are disabled.
 * @throws Problem if the server has no such table or database
 */
export async function* dumpText(
  reader: MigrationSession,
  given: ExportRequest,
  progress: Progress,
): AsyncGenerator<string> {
  await reader.query(READ_SETTINGS);
  await reader.query('START TRANSACTION');
  const isLowerCase = (await reader.value('SELECT @@lower_case_table_names')) === '1';
  const request = { ...given, table: given.table && storedName(given.table, isLowerCase) };
  const [database] = await readDatabases(reader, [request.database]);
  if (database === undefined) throw notFound(`database ${request.database}`);
  const objects = await select(reader, request, progress);
  if (request.table !== undefined && objects.length === 0) {
    const names = (await tablesOf(reader, [database.name])).map((table) => table.name);
    throw notFound(`table ${database.name}.${request.table}`, nearest(request.table, names));
  }
  const name = bytesOf(quoted(database.name));
  // The objects were read in the default mode, which affects how MySQL prints them.
  await reader.query('COMMIT');
  await reader.query(`${settingsSql(USUAL_SETTINGS)}, sql_require_primary_key = OFF`);
  await reader.query(`USE ${quoted(database.name)}`);
  for (const [variable, value] of Object.entries(request.globals))
    await reader.query(
      `SET SESSION ${quoted(variable)} = ${typeof value === 'number' ? value : literal(value)}`,
    );
  yield `${HEADER}CREATE DATABASE IF NOT EXISTS ${name} COLLATE ${database.collation};\nUSE ${name};\n`;
  for (const object of objects) {
    if (object.type === 'TABLE') yield* tableText(reader, object, request, progress);
    else if (object.type === 'VIEW')
      yield objectText({ ...object, sql: await exactView(reader, object) });
    else yield objectText(object);
  }
  yield FOOTER;
}
