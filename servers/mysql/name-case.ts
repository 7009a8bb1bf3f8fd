import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UserOptions } from './options.ts';

/*
 * `lower_case_table_names` is fixed when a data directory is initialized, and mysqld must be given
 * the same value at each start. A marker file records the value 1. It is inside the data directory,
 * so backups include it. Pods read it in files.sh.
 */
const MARK = 'lower-case-table-names';

export const LOWER_CASE_ARGUMENT = '--lower-case-table-names=1';

export const hasLowerCaseNames = (data: string): boolean => existsSync(join(data, MARK));

export const markLowerCaseNames = (data: string): void => writeFileSync(join(data, MARK), '');

/** @returns undefined if the options do not set `lower_case_table_names` */
export function wantsLowerCaseNames(options: UserOptions = {}): boolean | undefined {
  const value = options['lower_case_table_names'];
  return value === undefined ? undefined : String(value) === '1';
}
