import { bytesOf } from '../../common/sql/latin1.ts';
import { literal, qualified } from '../../common/sql/quote.ts';
import type { SchemaObject } from '../migrate/copy/objects.ts';
import { ignoreRejected } from '../migrate/errors.ts';
import type { MigrationSession } from '../migrate/session.ts';
import { type Computed, computedIn } from './computed.ts';
import {
  bestSettings,
  settingsSql,
  USUAL_SETTINGS,
  type WriterSettings,
} from './writer-settings.ts';

/*
 * No statement can give a generated column its value: MySQL computes it again, even from a row event.
 * So a restore writes each row under session settings that give the same result as the original write.
 */

/** Rows that are written under the same settings. */
export interface RowGroup {
  readonly settings: WriterSettings;
  /** Selects the rows, in the reader's current settings. */
  readonly condition: string;
  /** False if no settings were found that compute the same values. */
  readonly isExact: boolean;
  /** The number of rows in this and all earlier groups, if they were counted. */
  readonly rowsAfter?: number;
}

const ALL_ROWS: RowGroup = { settings: USUAL_SETTINGS, condition: 'TRUE', isExact: true };
const GROUP = 'holdfast_group';
/** With more rows, only the likely settings are tried for an index, because each trial scans it. */
const FEW_ROWS = 1000;

/** Also closes the table, because MySQL fixes some settings in its expressions when it opens it. */
async function use(
  reader: MigrationSession,
  { path }: SchemaObject,
  settings: WriterSettings,
): Promise<void> {
  await reader.query(settingsSql(settings));
  await reader.query(`FLUSH TABLES ${path}`);
}

async function prepare(
  reader: MigrationSession,
  table: SchemaObject,
  { setup }: Computed,
): Promise<true> {
  await reader.query('ALTER DATABASE READ ONLY = 0');
  const triggers = await reader.query<{ name: string }>(
    `SELECT TRIGGER_NAME AS name FROM information_schema.TRIGGERS
    WHERE TRIGGER_SCHEMA = ${literal(table.database)} AND EVENT_OBJECT_TABLE = ${literal(table.name)}`,
  );
  for (const { name } of triggers)
    await reader.query(`DROP TRIGGER ${qualified(table.database, name)}`);
  await reader.query(`SET transaction_isolation = 'READ-UNCOMMITTED', foreign_key_checks = OFF,
    optimizer_switch = 'use_invisible_indexes=on,semijoin=off,subquery_materialization_cost_based=off'`);
  for (const statement of setup) await reader.query(statement);
  return true;
}

/**
 * An expression such as `=101`, if the second of three conditions fails. Indexes count only after all
 * values, because DDL may have built an index under other settings than the writer's.
 */
function patternOf({ conditions, indexes, copiesDates }: Computed): string {
  const truths = (list: readonly string[]): readonly string[] =>
    list.map((one) => `(${one}) IS TRUE`);
  const ofIndexes = `IF(${['TRUE', ...truths(conditions)].join(' AND ')}, CONCAT(${["''", ...truths(indexes)].join()}), '')`;
  return `IF(${copiesDates}, CONCAT(${["'='", ...truths(conditions), ofIndexes].join()}), '')`;
}

/** Finds the settings for the first row, and the rows that they suit as well. */
async function nextGroup(
  reader: MigrationSession,
  table: SchemaObject,
  computed: Computed,
  rows: number,
): Promise<RowGroup> {
  const { conditions, indexes, text, row } = computed;
  const from = `FROM ${table.path} USE INDEX ()`;
  const pattern = patternOf(computed);
  const most = 1 + conditions.length + indexes.length;
  const enough = rows > FEW_ROWS ? most - indexes.length : most;
  const failingModes = new Set<string>();
  const patternIn = async (settings: WriterSettings): Promise<string> => {
    if (failingModes.has(settings.sql_mode)) return '';
    await use(reader, table, settings);
    // MySQL rejects an expression under some settings, as when an unsigned difference is negative.
    return (await reader.value(`SELECT ${pattern} ${from} LIMIT 1`).catch(ignoreRejected)) ?? '';
  };
  const scoreOf = async (settings: WriterSettings): Promise<number> =>
    (await patternIn(settings)).replaceAll('0', '').length;
  for (;;) {
    const settings = await bestSettings(text, { most, enough }, scoreOf);
    const first = await patternIn(settings);
    if (first === '') return { ...ALL_ROWS, isExact: false };
    const group = { settings, isExact: !first.includes('0') };
    try {
      const other = await reader.value(`SELECT 1 ${from} WHERE ${pattern} <> '${first}' LIMIT 1`);
      if (other === undefined) return { ...ALL_ROWS, ...group };
      // Record the rows, because a DELETE does not read an index as a query does.
      await reader.query(`DROP TEMPORARY TABLE IF EXISTS ${GROUP}`);
      await reader.query(`CREATE TEMPORARY TABLE ${GROUP} (holdfast_row BINARY(28) PRIMARY KEY)`);
      const fill = `REPLACE INTO ${GROUP} SELECT ${row} ${from} WHERE ${pattern} = '${first}'`;
      if ((await reader.execute(bytesOf(fill))).affectedRows === 0)
        return { ...ALL_ROWS, isExact: false };
      return { ...group, condition: `${row} IN (SELECT holdfast_row FROM ${GROUP})` };
    } catch (error) {
      ignoreRejected(error);
      failingModes.add(settings.sql_mode);
    }
  }
}

/**
 * Groups the rows of a table on a temporary server. It drops the table's triggers, and deletes each group's
 * rows when the caller asks for the next.
 */
export async function* rowGroups(
  reader: MigrationSession,
  table: SchemaObject,
): AsyncGenerator<RowGroup> {
  const computed = computedIn(table.sql, table.path);
  if (computed === undefined) yield ALL_ROWS;
  else if (await prepare(reader, table, computed).catch(ignoreRejected))
    yield* groupsOf(reader, table, computed);
  else yield { ...ALL_ROWS, isExact: false };
}

async function* groupsOf(
  reader: MigrationSession,
  table: SchemaObject,
  computed: Computed,
): AsyncGenerator<RowGroup> {
  const count = async (condition: string): Promise<number> =>
    Number(
      await reader.value(`SELECT COUNT(*) FROM ${table.path} USE INDEX () WHERE ${condition}`),
    );
  const total = await count('TRUE');
  for (let done = 0; done < total;) {
    const group = await nextGroup(reader, table, computed, total - done);
    await use(reader, table, group.settings);
    const isLast = group.condition === ALL_ROWS.condition;
    done = isLast ? total : done + (await count(group.condition));
    yield { ...group, rowsAfter: done };
    if (!isLast) await reader.query(`DELETE FROM ${table.path} WHERE ${group.condition}`);
  }
  await reader.query(settingsSql(USUAL_SETTINGS));
}
