import { quoted } from '../../common/sql/quote.ts';
import type { MemberControl } from './control.ts';

/*
 * CLONE begins by dropping the recipient's tables and databases. The functions here remove objects
 * that would make that drop fail on every attempt. These functions destroy data, so use them only
 * on a member that is marked for a re-seed.
 */

const QUICK_MS = 2000;
const SLOW_MS = 60_000;

/** Lists the tables, and then the databases (`name` is NULL), whose names contain a backtick. */
export const BACKTICKS_STATEMENT = `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name
  FROM information_schema.tables
  WHERE TABLE_TYPE = 'BASE TABLE' AND (INSTR(TABLE_SCHEMA, '\`') OR INSTR(TABLE_NAME, '\`'))
  UNION ALL SELECT SCHEMA_NAME, NULL FROM information_schema.schemata WHERE INSTR(SCHEMA_NAME, '\`')
  ORDER BY name IS NULL`;

/**
 * Drops the tables and databases whose names contain a backtick. CLONE would fail to drop them,
 * because it does not escape backticks (MySQL 9.7.4).
 */
export async function dropNamesWithBackticks(control: MemberControl): Promise<void> {
  const rows = await control.run(BACKTICKS_STATEMENT, SLOW_MS);
  if (rows.length === 0) return;
  await control.inOwnSession(async (session) => {
    await session.query(
      'SET SESSION sql_log_bin = 0, foreign_key_checks = 0, lock_wait_timeout = 10',
      QUICK_MS,
    );
    for (const { db, name } of rows) {
      const database = quoted(String(db));
      const table = quoted(String(name));
      const what = name === null ? `DATABASE ${database}` : `TABLE ${database}.${table}`;
      await session.query(`DROP ${what}`, SLOW_MS);
    }
  });
}

export const PREPARED_STATEMENT = 'XA RECOVER CONVERT XID';

/**
 * Rolls back prepared XA transactions, whose table locks block CLONE even across restarts. These
 * transactions are not lost, because the CLONE copies them from the donor.
 */
export async function rollBackPrepared(control: MemberControl): Promise<void> {
  const rows = await control.run(PREPARED_STATEMENT);
  if (rows.length === 0) return;
  await control.inOwnSession(async (session) => {
    await session.query('SET SESSION sql_log_bin = 0', QUICK_MS);
    for (const row of rows) {
      const hex = String(row['data']).slice('0x'.length);
      const split = 2 * Number(row['gtrid_length']);
      const xid = `X'${hex.slice(0, split)}', X'${hex.slice(split)}', ${Number(row['formatID'])}`;
      await session.query(`XA ROLLBACK ${xid}`, SLOW_MS);
    }
  });
}
