import { qualified } from '../../common/sql/quote.ts';
import type { Ended } from '../../drills/harness/cli.ts';
import type { Session } from '../../drills/sql/schemas/generate.ts';
import { applyToStock } from './apply.ts';
import type { TestBed } from './test-bed.ts';

const stemsIn = (text: string): readonly string[] => text.match(/s\d+_(?:t\d|log|view)/g) ?? [];

/** Drops the tables and views that a refusal names, and the views of those tables. @returns whether it names any */
async function dropRefused(
  bed: TestBed,
  database: string,
  { stdout, stderr }: Ended,
): Promise<boolean> {
  const refusals = `${stdout}\n${stderr}`
    .split(/\n(?! )/)
    .filter(
      (text) =>
        !/^(?:warning|note|incompatible|Migration: copying|comparing)/.test(text) &&
        stemsIn(text).length > 0,
    );
  for (const text of refusals) bed.log(`migration: refused: ${text.split('\n')[0]}`);
  const stems = new Set(refusals.flatMap(stemsIn));
  const tables = await bed.stock.sql<{
    name: string;
    query: string | null;
  }>(`SELECT table_name AS name, view_definition AS query
    FROM information_schema.tables LEFT JOIN information_schema.views USING (table_schema, table_name) WHERE table_schema = '${database}'`);
  const refused = tables.filter(({ name, query }) =>
    stemsIn(`${name} ${query}`).some((stem) => stems.has(stem)),
  );
  for (const { name, query } of refused)
    await bed.stock.sql(
      `SET foreign_key_checks = OFF; DROP ${query === null ? 'TABLE' : 'VIEW'} ${qualified(database, name)}`,
    );
  return refused.length > 0;
}

/**
 * Migrates schemas from the stock server, which runs the later sessions while the cluster follows. A
 * migration may refuse a table by its name, and then starts again without it.
 */
export async function migrate(
  bed: TestBed,
  database: string,
  earlier: readonly Session[],
  later: readonly Session[],
): Promise<void> {
  const { stock } = bed;
  await stock.sql(`CREATE DATABASE ${database}; CREATE USER IF NOT EXISTS mover IDENTIFIED BY 'mover';
    GRANT ALL ON *.* TO mover WITH GRANT OPTION`);
  for (const session of earlier) await applyToStock(session, bed.stockLogin(database));
  const pending = [...later];
  for (let isDone = false; !isDone;) {
    // Otherwise the check rehearses each of the generated statements.
    await stock.sql('TRUNCATE performance_schema.events_statements_summary_by_digest');
    let ended = await bed.holdfast(
      'migrate',
      'start',
      `mysql://mover@127.0.0.1:${stock.port}/${database}`,
    );
    if (ended.code === 0) {
      for (const session of pending.splice(0))
        await applyToStock(session, bed.stockLogin(database));
      ended = await bed.holdfast('migrate', 'verify');
    }
    if (ended.code === 0) {
      // A cached table computes its virtual columns with settings of the session that opened it.
      await stock.sql('FLUSH LOCAL TABLES');
      const expected = await bed.onStock(database);
      bed.log(`migration: copied ${expected.size} tables and views`);
      bed.compare('migration', expected, await bed.onMembers(database));
    }
    isDone = ended.code === 0 || !(await dropRefused(bed, database, ended));
    if (isDone && ended.code !== 0) bed.report('migration: failed', [ended.stdout, ended.stderr]);
    if (!ended.stderr.includes('Nothing was changed'))
      await bed.holdfast('migrate', 'cancel', '--yes');
  }
}
