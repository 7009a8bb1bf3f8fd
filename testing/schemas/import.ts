import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { argvOf, run } from '../../common/system/run.ts';
import { mysqldump } from '../../data/import/testing/source.ts';
import { testPrograms } from '../harness/servers.ts';
import type { TestBed } from './test-bed.ts';

/** mysqldump's comment before each table, which also precedes the table's rows and triggers. */
const SECTION =
  /^(?=-- (?:Table structure for table|Final view structure|Temporary view structure))/m;

/** Removes the tables in which these lines are, and their views. The last line of a dump must stay. */
function without(dump: string, lines: readonly number[]): string {
  const footer = dump.lastIndexOf('/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE');
  let first = 1;
  const sections = dump
    .slice(0, footer)
    .split(SECTION)
    .filter((section) => {
      const from = first;
      first += section.split('\n').length - 1;
      return !lines.some((line) => from <= line && line < first);
    });
  return sections.join('') + dump.slice(footer);
}

/** Loads a dump with the `mysql` client. @returns the lines that failed */
async function loadOnStock(
  { stock }: TestBed,
  file: string,
  database: string,
): Promise<readonly number[]> {
  const { mysql } = await testPrograms();
  await stock.sql(`DROP DATABASE IF EXISTS ${database}; CREATE DATABASE ${database}`);
  const options = [
    '--no-defaults',
    '--user=root',
    `--socket=${stock.socketPath}`,
    '--force',
    '--binary-mode',
    database,
  ];
  const { stdout } = await run(
    ['sh', '-c', '"$@" < "$0" 2>&1; true', file, ...argvOf(mysql, options)],
    { env: mysql.env },
  );
  return [...stdout.matchAll(/^ERROR .*? at line (\d+)/gm)].map(([, line]) => Number(line));
}

/**
 * Imports a dump of the stock server. mysqldump rounds FLOAT values and omits generated ones, so the
 * oracle is what a stock server makes of the same file. An import may refuse a table by its line.
 */
export async function importDatabase(bed: TestBed, database: string): Promise<void> {
  const file = join(bed.directory, `${database}.sql`);
  const target = `${database}_imported`;
  await mysqldump(file, [
    `--socket=${bed.stock.socketPath}`,
    '--set-gtid-purged=OFF',
    '--force',
    database,
  ]).catch(() => undefined);
  const remove = (lines: readonly number[]): boolean => {
    const before = readFileSync(file, 'latin1');
    const after = without(before, lines);
    writeFileSync(file, after, 'latin1');
    return after !== before;
  };
  for (;;) {
    if (remove(await loadOnStock(bed, file, target))) continue;
    const { code, stderr } = await bed.holdfast('import', file, '--database', target);
    if (code === 0) break;
    if (!remove([Number(/Line (\d+):/.exec(stderr)?.[1])]))
      return bed.report(`import: ${database} failed`, [stderr]);
    bed.log(`import: refused ${stderr.split('\n')[0]}`);
  }
  bed.compare('import', await bed.onStock(target), await bed.onMembers(target));
}
