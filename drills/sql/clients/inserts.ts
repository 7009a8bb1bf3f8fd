import type { Action } from '../history.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';
import { gate } from './schema.ts';

/** Inserts a new row. That always needs a commit and never waits for a row lock, so it shows progress. */
export async function insert(client: Client, round: Round): Promise<void> {
  const value = round.nextValue();
  await client.record(round, { type: 'insert', value }, () =>
    client.sql.run(`INSERT consistency_inserts VALUES (?, ?${gate(round)})`, round.number, value),
  );
}

/** Works like a program without a connection pool, so that a gateway keeps reassigning GTID tags. */
export async function insertOnNewConnection(client: Client, round: Round): Promise<void> {
  client.sql.close();
  if (await client.connect(round)) await insert(client, round);
}

export async function readLatestInsert(client: Client, round: Round): Promise<void> {
  const action: Action = { type: 'replica read' };
  const query =
    'SELECT MAX(value) AS value, @@server_id AS server FROM consistency_inserts WHERE round = ?';
  await client.record(round, action, async () =>
    Object.assign(action, ...(await client.sql.rows(query, round.number))),
  );
}

export function readAllInserts(client: Client, round: Round): Promise<boolean> {
  const action: Action = { type: 'scan' };
  return client.record(round, action, async () => {
    action.values = await client.sql.column(
      'SELECT value FROM consistency_inserts WHERE round = ?',
      round.number,
    );
  });
}
