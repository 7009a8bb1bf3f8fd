import { Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';

/**
 * Session settings for replaying DDL. They keep the destination server from altering a table
 * definition, for example by generating a primary key, and from rejecting a definition that the
 * original server accepted.
 */
const NEUTRAL = {
  default_storage_engine: 'InnoDB',
  // The binary log does not record which innodb_ft_enable_stopword value the DDL ran with, so use
  // the destination's global value. Assigning DEFAULT rereads that value, which may have changed
  // since this session began.
  innodb_ft_enable_stopword: 'DEFAULT',
  innodb_strict_mode: 'OFF',
  restrict_fk_on_non_standard_key: 'OFF',
  sql_generate_invisible_primary_key: 'OFF',
  sql_require_primary_key: 'OFF',
  unique_checks: 'ON',
};
/** The first MySQL version that supports each variable. */
const SINCE: Readonly<Record<string, number>> = {
  default_table_encryption: 80_016,
  restrict_fk_on_non_standard_key: 80_400,
  sql_generate_invisible_primary_key: 80_030,
};

/**
 * Runs a DDL statement with the given session variables, and then restores them, also if MySQL
 * rejects the statement.
 * @param sql the statement as latin1, one character per byte
 */
export async function executeWith(
  session: MigrationSession,
  sql: string,
  { timestamp = 'DEFAULT', ...variables }: Readonly<Record<string, string | number>>,
): Promise<void> {
  const settings = Object.entries({ ...NEUTRAL, ...variables });
  const each = (assignment: (name: string, value: string | number) => string): string =>
    settings
      .map(([name, value]) => `/*!${SINCE[name] ?? ''} , ${assignment(name, value)} */`)
      .join(' ');
  const restore = `SET timestamp = DEFAULT ${each((name) => `${name} = @${name}`)}`;
  await session.query(
    `SET timestamp = ${timestamp} ${each((name, value) => `@${name} = @@${name}, ${name} = ${value}`)}`,
  );
  try {
    await session.execute(sql);
  } catch (error) {
    if (error instanceof Rejected) await session.query(restore);
    throw error;
  }
  await session.query(restore);
}
