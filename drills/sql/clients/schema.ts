import type { Client } from './client.ts';
import type { Round } from './round.ts';
import type { Session } from './session.ts';

export const XA_TABLE = 'consistency_xa';
/** Events take turns, because the operator cannot tell apart concurrent events on one table. */
export const EVENT_TABLES = Array.from({ length: 8 }, (_, index) => `consistency_events_${index}`);
const BALANCES = 'round INT, id INT, balance INT NOT NULL, PRIMARY KEY (round, id)';

const TABLES = {
  consistency_registers: 'id INT PRIMARY KEY, value INT NOT NULL',
  consistency_lists: 'id INT PRIMARY KEY, items MEDIUMTEXT NOT NULL',
  consistency_accounts: 'id INT PRIMARY KEY, balance INT NOT NULL DEFAULT 0',
  consistency_locks: 'id INT PRIMARY KEY',
  consistency_inserts: 'round INT, value INT, PRIMARY KEY (round, value)',
  consistency_empty: 'id INT PRIMARY KEY',
  ...Object.fromEntries([XA_TABLE, ...EVENT_TABLES].map((name) => [name, BALANCES])),
};

export const ACCOUNTS = 4;

/** Creates the tables, and replaces those of an earlier run. */
export async function createTables(sql: Session): Promise<void> {
  await sql.run(`DROP TABLE IF EXISTS ${Object.keys(TABLES).join(', ')}`);
  for (const [name, columns] of Object.entries(TABLES))
    await sql.run(`CREATE TABLE ${name} (${columns})`);
}

/**
 * A suffix for a number in a write. It adds zero, but in a truncating round it makes the write wait
 * for the metadata lock of the `TRUNCATE`.
 */
export const gate = ({ profile }: Round): string =>
  profile === 'truncating' ? ' + (SELECT COUNT(*) FROM consistency_empty)' : '';

export async function truncate(client: Client, round: Round): Promise<void> {
  await client.record(round, { type: 'truncate' }, () =>
    client.sql.run('TRUNCATE consistency_empty'),
  );
}

/** Inserts the rows of the round's accounts and of its row lock. */
export async function setUp(client: Client, round: Round): Promise<void> {
  await client.record(round, { type: 'setup' }, async () => {
    const accounts = round.keys(ACCOUNTS).map((key) => `(${key}${gate(round)})`);
    await client.sql.run(`INSERT IGNORE consistency_accounts (id) VALUES ${accounts.join(', ')}`);
    await client.sql.run(`INSERT IGNORE consistency_locks VALUES (?${gate(round)})`, round.number);
    round.isSetUp = true;
  });
}
