import type { ListStep } from '../history.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';
import { gate } from './schema.ts';

const LISTS = 5;

async function read({ sql }: Client, key: number): Promise<ListStep> {
  const [items] = await sql.column<string>('SELECT items FROM consistency_lists WHERE id = ?', key);
  return { key, read: items?.split(',').map(Number) ?? [] };
}

/** Runs a transaction of random reads and appends. The session must be `SERIALIZABLE`. */
export async function useLists(client: Client, round: Round): Promise<void> {
  const { random, sql } = client;
  const steps: ListStep[] = [];
  const upsert = `INSERT consistency_lists VALUES (?${gate(round)}, ?)
    ON DUPLICATE KEY UPDATE items = CONCAT(items, ',', ?)`;
  await client.record(round, { type: 'lists', steps }, async () => {
    await client.begin();
    for (let left = random.whole(1, 4); left > 0; left -= 1) {
      const key = random.pick(round.keys(LISTS));
      if (random.chance(0.5)) steps.push(await read(client, key));
      else {
        const append = round.nextValue();
        steps.push({ key, append });
        await sql.run(upsert, key, append, append);
      }
      await client.think(30);
    }
    if (random.chance(0.9)) await client.commit();
  });
}

export function readAllLists(client: Client, round: Round): Promise<boolean> {
  const steps: ListStep[] = [];
  return client.record(round, { type: 'lists', steps }, async () => {
    await client.begin();
    for (const key of round.keys(LISTS)) steps.push(await read(client, key));
    await client.commit();
  });
}
