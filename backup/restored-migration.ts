import { FOLLOW_DATABASE } from '../common/names.ts';

/**
 * Pauses any migration found in restored data by marking it as restored. Its source server may
 * since have been retired, or still be in use by the installation that took the backup.
 */
export async function pauseRestoredMigration(
  query: (sql: string) => Promise<readonly unknown[]>,
): Promise<void> {
  const tables = await query(`SELECT 1 FROM information_schema.TABLES
    WHERE TABLE_SCHEMA = '${FOLLOW_DATABASE}' AND TABLE_NAME = 'migration'`);
  if (tables.length > 0)
    await query(`UPDATE ${FOLLOW_DATABASE}.migration
      SET value = JSON_SET(value, '$.isRestored', TRUE), sequence = sequence + 1`);
}
