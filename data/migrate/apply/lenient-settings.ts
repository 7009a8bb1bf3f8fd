import type { MigrationSession } from '../session.ts';

/**
 * Returns the name of an enabled server setting that makes BINLOG statements skip or truncate rows,
 * if any. `replica_exec_mode` is not checked, because it has no such effect.
 */
export async function lenientSetting(destination: MigrationSession): Promise<string | undefined> {
  return await destination.value(`SHOW GLOBAL VARIABLES
    WHERE Variable_name IN ('replica_skip_errors', 'slave_skip_errors') AND Value NOT IN ('OFF', '')
      OR Variable_name IN ('replica_type_conversions', 'slave_type_conversions') AND Value LIKE '%ALL_LOSSY%'`);
}
