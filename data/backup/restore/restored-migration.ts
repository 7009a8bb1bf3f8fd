import { FOLLOW_DATABASE } from '../../../common/names.ts';

/**
 * Pauses an online migration found in restored data, by marking the migration as restored. Resuming
 * is unsafe: the source server may have been retired, or may still be in use by the installation
 * that took the backup.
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
