import type { Action, Hold } from '../history.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';

/**
 * Sends statements whose success implies that the session still has its lock. A connection can be
 * lost while a response is on its way, so each proves that only for the time at which it was sent.
 */
async function keep(
  client: Client,
  hold: Hold,
  statements: readonly (() => Promise<unknown>)[],
): Promise<void> {
  for (const send of statements) {
    await client.think(100);
    const sentMs = client.now();
    await send();
    hold.untilMs = sentMs;
  }
}

export async function holdRowLock(client: Client, round: Round): Promise<void> {
  if (!round.isSetUp) return;
  const action: Action = { type: 'row lock' };
  const lock = (): Promise<number[]> =>
    client.sql.column('SELECT id FROM consistency_locks WHERE id = ? FOR UPDATE', round.number);
  await client.record(round, action, async () => {
    await client.begin();
    const sentMs = client.now();
    await lock();
    action.hold = { fromMs: client.now(), untilMs: sentMs };
    // `SELECT 1` would prove nothing: it also succeeds in a transaction that the gateway has aborted.
    await keep(client, action.hold, [lock, lock, lock, () => client.commit()]);
  });
}

export async function holdNamedLock(client: Client, round: Round): Promise<void> {
  const { sql } = client;
  const action: Action = { type: 'named lock' };
  const name = "CONCAT('consistency.', CRC32(DATABASE()), '.', ?)";
  async function release(): Promise<boolean> {
    return (await sql.column(`SELECT RELEASE_LOCK(${name})`, round.number))[0] === 1;
  }
  const isOk = await client.record(round, action, async () => {
    const sentMs = client.now();
    const [granted] = await sql.column(`SELECT GET_LOCK(${name}, 1)`, round.number);
    if (granted !== 1) return;
    action.hold = { fromMs: client.now(), untilMs: sentMs };
    await keep(client, action.hold, [
      () => sql.column('SELECT 1'),
      () => sql.column('SELECT 1'),
      async () => {
        action.wasLost = !(await release());
      },
    ]);
  });
  // A rollback does not release a named lock.
  if (!isOk) sql.close();
}
