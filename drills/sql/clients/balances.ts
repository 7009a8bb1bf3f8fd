import { quoted } from '../../../common/sql/quote.ts';
import { isOk, ofType, type Action, type Balance } from '../history.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';
import { EVENT_TABLES, XA_TABLE } from './schema.ts';

/* XA transactions and one-time events. Each adds 1 to a balance of its own. */

/** How long the last events of a round may take to run. */
const EVENTS_TIMEOUT_MS = 30_000;
const POLL_MS = 250;

const credit = (table: string, { number }: Round, key: number): string =>
  `INSERT ${table} VALUES (${number}, ${key}, 1) ON DUPLICATE KEY UPDATE balance = balance + 1`;

/** Works like a transaction manager that commits whatever it has prepared. */
export async function creditByXa(client: Client, round: Round): Promise<void> {
  const { sql, random, endpoint } = client;
  if (!(await recover(client, round, `${endpoint} `))) return;
  const key = round.nextValue();
  const xid = `${endpoint} ${round.number} ${key}`;
  const isPrepared = await client.record(round, { type: 'xa prepare', key }, async () => {
    await sql.run(`XA START '${xid}'`);
    await sql.run(credit(XA_TABLE, round, key));
    await sql.run(`XA END '${xid}'`);
    await sql.run(`XA PREPARE '${xid}'`);
  });
  // A lock conflict leaves the session in its XA transaction.
  if (!isPrepared || random.chance(0.2)) return sql.close();
  await client.think(400);
  await commit(client, round, xid, false);
}

const commit = (client: Client, round: Round, xid: string, isRecovered: boolean) =>
  client.record(round, { type: 'xa commit', xid, isRecovered }, () =>
    client.sql.run(`XA COMMIT '${xid}'`),
  );

/** Commits the prepared transactions whose IDs have a prefix, and returns whether that succeeded. */
async function recover(client: Client, round: Round, prefix: string): Promise<boolean> {
  let xids: readonly string[] = [];
  const isListed = await client.record(round, { type: 'xa recover' }, async () => {
    const rows = await client.sql.rows<{ data: string | Buffer }>('XA RECOVER');
    xids = rows.map(({ data }) => String(data)).filter((xid) => xid.startsWith(prefix));
  });
  for (const xid of xids) if (!(await commit(client, round, xid, true))) return false;
  return isListed;
}

/** The event pauses before and after its commit, so that faults interrupt it in both states. */
export async function creditByEvent(client: Client, round: Round): Promise<void> {
  const { random } = client;
  const key = round.nextValue();
  const table = EVENT_TABLES[round.events % EVENT_TABLES.length] ?? '';
  round.events += 1;
  await client.record(round, { type: 'event', key }, () =>
    client.sql.run(`CREATE EVENT consistency_${round.number}_${key}
      ON SCHEDULE AT CURRENT_TIMESTAMP + INTERVAL ${random.whole(1, 2)} SECOND
      ON COMPLETION ${random.pick(['PRESERVE', 'NOT PRESERVE'])}
      DO BEGIN
        START TRANSACTION; ${credit(table, round, key)}; DO SLEEP(0.5); COMMIT; DO SLEEP(1);
      END`),
  );
}

/** Commits all prepared transactions, waits for the events, reads the balances, and drops the events. */
export async function readAllBalances(client: Client, round: Round): Promise<boolean> {
  if (!(await recover(client, round, ''))) return false;
  const { sql } = client;
  const query = [XA_TABLE, ...EVENT_TABLES]
    .map((table) => `SELECT id AS \`key\`, balance FROM ${table} WHERE round = ${round.number}`)
    .join(' UNION ALL ');
  const events = ofType(round.operations, 'event').filter(isOk);
  const action: Action = { type: 'balances' };
  return await client.record(round, action, async () => {
    for (const deadline = client.now() + EVENTS_TIMEOUT_MS; ; await client.think(POLL_MS)) {
      const rows = await sql.rows<Balance>(query);
      action.rows = rows;
      const haveRun = events.every(({ key }) => rows.some((row) => row.key === key));
      if (haveRun || client.now() > deadline) break;
    }
    const names = await sql.column<string>(
      'SELECT event_name FROM information_schema.events WHERE event_schema = DATABASE()',
    );
    for (const name of names) await sql.run(`DROP EVENT IF EXISTS ${quoted(name)}`);
  });
}
