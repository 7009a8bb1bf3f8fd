import type { Action } from '../history.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';
import { gate } from './schema.ts';

/** More than there are writers, so that some rows stay unlocked when all commits hang. */
const REGISTERS = 8;

const anyKey = ({ random }: Client, round: Round): number => random.pick(round.keys(REGISTERS));

/** @returns the value, null if the row is absent, or undefined after an error */
async function read(
  client: Client,
  round: Round,
  key: number,
  forUpdate = false,
): Promise<number | null | undefined> {
  const action: Action = { type: 'read', key, forUpdate };
  const query = `SELECT MAX(value) AS value, @@server_id AS server FROM consistency_registers
    WHERE id = ?${forUpdate ? ' FOR UPDATE' : ''}`;
  await client.record(round, action, async () =>
    Object.assign(action, ...(await client.sql.rows(query, key))),
  );
  return action.value;
}

async function update(
  client: Client,
  round: Round,
  action: Action & { type: 'update' },
): Promise<void> {
  const { key, value, expected } = action;
  const statement = `UPDATE consistency_registers SET value = ?${gate(round)} WHERE id = ?`;
  await client.record(round, action, async () => {
    const rows = await (expected === undefined
      ? client.sql.run(statement, value, key)
      : client.sql.run(`${statement} AND value = ?`, value, key, expected));
    action.matched = rows > 0;
  });
}

async function remove(client: Client, round: Round, key: number): Promise<void> {
  const action: Action = { type: 'delete', key };
  const statement = `DELETE FROM consistency_registers WHERE id = ? AND value > 0${gate(round)}`;
  await client.record(round, action, async () => {
    action.matched = (await client.sql.run(statement, key)) > 0;
  });
}

export async function readRegister(client: Client, round: Round): Promise<void> {
  await read(client, round, anyKey(client, round));
}

export async function changeRegister(client: Client, round: Round): Promise<void> {
  const [key, value] = [anyKey(client, round), round.nextValue()];
  if (client.random.chance(0.2)) return await remove(client, round, key);
  const expected = client.random.chance(0.4) ? await read(client, round, key) : null;
  if (expected === undefined) return;
  if (expected !== null)
    return await update(client, round, { type: 'update', key, value, expected });
  const upsert = `INSERT consistency_registers VALUES (?, ?${gate(round)}) ON DUPLICATE KEY UPDATE value = ?`;
  await client.record(round, { type: 'write', key, value }, () =>
    client.sql.run(upsert, key, value, value),
  );
}

/**
 * Writes back what it has just read. Such a write usually changes nothing, and so needs no replica:
 * it succeeds even on a primary that is cut off.
 */
export async function rewriteRegister(client: Client, round: Round): Promise<void> {
  const key = anyKey(client, round);
  const value = await read(client, round, key, true);
  if (value === null) await remove(client, round, key);
  else if (value !== undefined) await update(client, round, { type: 'update', key, value });
}

export async function readAllRegisters(client: Client, round: Round): Promise<boolean> {
  for (const key of round.keys(REGISTERS))
    if ((await read(client, round, key)) === undefined) return false;
  return true;
}
