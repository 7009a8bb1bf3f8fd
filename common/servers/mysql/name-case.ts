import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UserOptions } from './options.ts';

/*
 * `lower_case_table_names` is fixed when a data directory is initialized, and mysqld must be given
 * the same value at each start. This marker file exists if the value is 1. The file is inside the
 * data directory, so backups include it. On Kubernetes, files.sh reads the marker.
 */
const MARK = 'lower-case-table-names';

export const LOWER_CASE_ARGUMENT = '--lower-case-table-names=1';

export const hasLowerCaseNames = (data: string): boolean => existsSync(join(data, MARK));

export const markLowerCaseNames = (data: string): void => writeFileSync(join(data, MARK), '');

/**
 * Whether the MySQL options turn on `lower_case_table_names`.
 * @returns undefined if the options do not set that variable
 */
export function wantsLowerCaseNames(options: UserOptions = {}): boolean | undefined {
  const value = options['lower_case_table_names'];
  return value === undefined ? undefined : String(value) === '1';
}
