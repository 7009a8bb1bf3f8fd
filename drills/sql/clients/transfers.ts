import type { Client } from './client.ts';
import type { Round } from './round.ts';
import { ACCOUNTS, gate, setUp } from './schema.ts';

const BALANCE = 'SELECT balance FROM consistency_accounts WHERE id = ?';

/** Computes the new balances in the client, so that the total depends on the row locks. */
export async function transfer(client: Client, round: Round): Promise<void> {
  if (!round.isSetUp) return await setUp(client, round);
  const { random, sql } = client;
  const from = random.pick(round.keys(ACCOUNTS));
  const to = random.pick(round.keys(ACCOUNTS).filter((key) => key !== from));
  const amount = random.whole(1, 1000);
  const update = `UPDATE consistency_accounts SET balance = ?${gate(round)} WHERE id = ?`;
  await client.record(round, { type: 'transfer', from, to, amount }, async () => {
    await client.begin();
    const [source = 0] = await sql.column(`${BALANCE} FOR UPDATE`, from);
    const [target = 0] = await sql.column(`${BALANCE} FOR UPDATE`, to);
    await client.think(40);
    await sql.run(update, source - amount, from);
    await sql.run(update, target + amount, to);
    await client.commit();
  });
}

/** Reads the accounts slowly from one snapshot, so that a failover usually interrupts an audit. */
export function audit(client: Client, round: Round, thinkMs = 300): Promise<boolean> {
  const balances: number[] = [];
  return client.record(round, { type: 'audit', balances }, async () => {
    await client.begin();
    for (const key of round.keys(ACCOUNTS)) {
      if (balances.length > 0) await client.think(thinkMs);
      const [balance = 0] = await client.sql.column(BALANCE, key);
      balances.push(balance);
    }
    await client.commit();
  });
}
