import { isReservedDatabase } from '../../common/mysql/database-names.ts';
import { isProtected } from '../../common/mysql/stored-names.ts';
import { literals, qualified, quoted } from '../../common/sql/quote.ts';
import { MigrationSession } from '../session.ts';
import { blocker, found, warning, type Finding } from './finding.ts';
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
          `Unless an earlier cutover has moved it, run ${alter} READ ONLY = 0.`,
        ),
      row?.['encrypted'] === 'YES' &&
        blocker(
          `The database ${name} is encrypted by default, and members have no keyring.`,
          `Run ${alter} ENCRYPTION = 'N'.`,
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
  const findings: Finding[] = [];
  for (const { db, name, engine, size } of rows) {
    const table = qualified(db, name);
    const [shown] = await source.query(`SHOW CREATE TABLE ${table}`);
    // Mask identifiers and strings with `?`, except those that the checks below need.
    const sql = (shown?.['Create Table'] ?? '').replaceAll(/`[^`]*`|'(?:[^'\\]|\\.)*'/gs, (text) =>
      /^(?:'y'|`innodb_(?:system|file_per_table)`)$/i.test(text) ? text : '?',
    );
    const alter = `Run ALTER TABLE ${table}`;
    findings.push(
      ...found(
        engine !== 'InnoDB' &&
          blocker(
            `The table ${table} uses ${engine}, which has no consistent snapshots.`,
            `${alter} ENGINE = InnoDB.`,
          ),
        /ENCRYPTION='y'/i.test(sql) &&
          blocker(
            `The table ${table} is encrypted, and members have no keyring.`,
            `${alter} ENCRYPTION = 'N'.`,
          ),
        /TABLESPACE[ =]+\?/.test(sql) &&
          blocker(
            `The table ${table} is in a general tablespace.`,
            `${alter} TABLESPACE = innodb_file_per_table.`,
          ),
        sql.includes('DATA DIRECTORY') &&
          blocker(`The table ${table} has a DATA DIRECTORY.`, 'Recreate it without one.'),
        /\? (?:float|double).* AUTO_INCREMENT/.test(sql) &&
          blocker(
            `The table ${table} has a floating-point AUTO_INCREMENT column, which MySQL no longer accepts.`,
            'Change it to an integer type.',
          ),
        Number(size) > MANY_ROWS &&
          !/(?:PRIMARY|UNIQUE) KEY/.test(sql) &&
          warning(
            `The table ${table} is large and has no primary key, so each followed update or delete may scan it.`,
            'Add a primary key.',
          ),
      ),
    );
  }
  return findings;
};

/**
 * Finds foreign keys between a migrated database and one that is not migrated. Reads
 * INNODB_FOREIGN, because that view includes tables that the migration's account cannot access.
 */
export const foreignKeys: Inspection = async ({ source, databases }) => {
  const rows = await source.query<Record<'child' | 'parent', string>>(
    'SELECT DISTINCT for_name AS child, ref_name AS parent FROM information_schema.innodb_foreign',
  );
  const isChosen = (table: string): boolean =>
    databases.some((name) => table.startsWith(`${name}/`));
  return rows
    .filter(({ child, parent }) => isChosen(child) !== isChosen(parent))
    .map(({ child, parent }) =>
      blocker(
        `A foreign key from ${child.replace('/', '.')} to ${parent.replace('/', '.')} leaves the chosen databases.`,
        'Migrate both databases together, or drop the foreign key.',
      ),
    );
};
