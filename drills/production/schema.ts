import type { Connection } from 'mysql2/promise';
import { plainProgress } from '../../common/terminal/progress.ts';
import type { DrillContext } from '../scenario.ts';

export const LARGE_SCHEMA = 'holdfast_tables';
export const TABLES = 2000;
/** Every 20th table gets a stored function, a trigger and a procedure. */
const PROGRAMS_EVERY = 20;

export const tableAt = (index: number, database = LARGE_SCHEMA): string =>
  `${database}.table${index % TABLES}`;

/**
 * Returns SQL that creates a stored function and an INSERT trigger, which together trim `name`. A
 * name without surrounding spaces is stored unchanged.
 */
export const triggerOn = (table: string): readonly string[] => [
  `CREATE FUNCTION ${table}_trim (name VARCHAR(40)) RETURNS VARCHAR(40) DETERMINISTIC
  RETURN TRIM(name)`,
  `CREATE TRIGGER ${table}_insert BEFORE INSERT ON ${table} FOR EACH ROW
  SET NEW.name = ${table}_trim(NEW.name)`,
];

const programsOf = (table: string): readonly string[] => [
  ...triggerOn(table),
  `CREATE PROCEDURE ${table}_add (added VARCHAR(40)) INSERT INTO ${table} (name) VALUES (added)`,
];

/** Creates the schema of a large application. */
export async function createLargeSchema(
  sql: Connection,
  { signal, note }: Pick<DrillContext, 'signal' | 'note'>,
  { database = LARGE_SCHEMA, tables = TABLES } = {},
): Promise<void> {
  const progress = plainProgress(note);
  await sql.query(`CREATE DATABASE IF NOT EXISTS ${database}`);
  for (let index = 0; index < tables; index += 1) {
    signal.throwIfAborted();
    progress.busy('Creating tables', `${index} of ${tables}`);
    const table = tableAt(index, database);
    await sql.query(`CREATE TABLE ${table} (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(40))`);
    if (index % PROGRAMS_EVERY === 0) for (const text of programsOf(table)) await sql.query(text);
  }
  progress.done('Creating tables', `${tables} of ${tables}`);
}
