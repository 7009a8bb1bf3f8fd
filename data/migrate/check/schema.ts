import { isReservedDatabase } from '../../../common/mysql/database-names.ts';
import { isProtected } from '../../../common/mysql/stored-names.ts';
import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { MigrationSession } from '../session.ts';
import { blocker, found, warning } from './finding.ts';
import { addingKey, ON_SOURCE } from './remedies.ts';
import type { Inspection } from './subject.ts';

const MANY_ROWS = 10_000;

export const databasesOn = async (session: MigrationSession): Promise<readonly string[]> =>
  (await session.query<{ Database: string }>('SHOW DATABASES')).map((row) => row.Database);

export const isReserved = (name: string): boolean => isProtected(name) || isReservedDatabase(name);

export const chosenDatabases: Inspection = async ({
  source,
  cluster,
  otherShards,
  databases,
  missingGrants,
  signal,
}) => {
  const taken = [...(await databasesOn(cluster))];
  for (const shard of otherShards) {
    using session = await MigrationSession.open(shard, signal);
    taken.push(...(await databasesOn(session)));
  }
  const rows =
    await source.query(`SELECT schema_name AS name, default_encryption AS encrypted, options AS options
    FROM information_schema.schemata JOIN information_schema.schemata_extensions USING (schema_name)`);
  const seesAll = !missingGrants.some((grant) => grant.includes('SHOW DATABASES'));
  return databases.flatMap((name) => {
    const row = rows.find((one) => one['name'] === name);
    const alter = `ALTER DATABASE ${quoted(name)}`;
    return found(
      row === undefined &&
        seesAll &&
        blocker(`The source has no database ${name}.`, 'Spell it as SHOW DATABASES does.'),
      taken.includes(name) &&
        blocker(
          `The database ${name} already exists on the cluster.`,
          'If an earlier cutover has moved it, keep it: it has the latest writes. If you do not need its data, drop it there, and remove it from the setting databases.',
        ),
      row?.['options']?.includes('READ ONLY=1') === true &&
        blocker(
          `The database ${name} is already READ ONLY on the source.`,
          'Unless an earlier cutover has moved it, run on the source:',
          `${alter} READ ONLY = 0;`,
        ),
      row?.['encrypted'] === 'YES' &&
        blocker(
          `The database ${name} is encrypted by default, and members have no keyring.`,
          ON_SOURCE,
          `${alter} ENCRYPTION = 'N';`,
        ),
    );
  });
};

type Row<Column extends string = never> = Readonly<Record<'db' | 'name' | Column, string>>;

export const tables: Inspection = async ({ source, databases }) => {
  const rows = await source.query<
    Row<'engine' | 'size'>
  >(`SELECT table_schema AS db, table_name AS name,
    engine AS engine, table_rows AS size FROM information_schema.tables
    WHERE table_type = 'BASE TABLE' AND table_schema IN ${literals(databases)} ORDER BY 1, 2`);
  const unique = await source.query<Row>(`SELECT DISTINCT table_schema AS db, table_name AS name
    FROM information_schema.statistics WHERE non_unique = 0 AND table_schema IN ${literals(databases)}`);
  const keyed = new Set(unique.map(({ db, name }) => qualified(db, name)));
  return rows.flatMap(({ db, name, engine, size }) => {
    const table = qualified(db, name);
    return found(
      engine !== 'InnoDB' &&
        blocker(
          `The table ${table} uses ${engine}, which has no consistent snapshots.`,
          ON_SOURCE,
          `ALTER TABLE ${table} ENGINE = InnoDB;`,
        ),
      Number(size) > MANY_ROWS &&
        !keyed.has(table) &&
        warning(
          `The table ${table} is large and has no primary key, so each followed update or delete may scan it.`,
          addingKey(table),
        ),
    );
  });
};

/**
 * Finds foreign keys between a migrated database and one that is not migrated. Reads
 * INNODB_FOREIGN, because that view includes tables that the migration's account cannot access.
 */
export const foreignKeys: Inspection = async ({ source, databases }) => {
  const rows = await source.query<Record<'id' | 'child' | 'parent', string>>(
    'SELECT id AS id, for_name AS child, ref_name AS parent FROM information_schema.innodb_foreign',
  );
  const isChosen = (table: string): boolean =>
    databases.some((name) => table.startsWith(`${name}/`));
  return rows
    .filter(({ child, parent }) => isChosen(child) !== isChosen(parent))
    .map(({ id, child, parent }) =>
      blocker(
        `A foreign key from ${child.replace('/', '.')} to ${parent.replace('/', '.')} leaves the chosen databases.`,
        'Name both databases in --databases, or drop the foreign key on the source:',
        `ALTER TABLE ${child
          .split(/\/(.*)/s, 2)
          .map(quoted)
          .join('.')} DROP FOREIGN KEY ${quoted(id.slice(id.indexOf('/') + 1))};`,
      ),
    );
};
