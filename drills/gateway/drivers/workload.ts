import { setTimeout as sleep } from 'node:timers/promises';
import type { Clients, Reports, Stage } from '../../scenario.ts';
import { GATEWAY_DATABASE } from '../../stack/members.ts';
import { createDatabase, onPrimary } from '../database.ts';
import { runClients, type Client, type Send } from '../journal.ts';
import { installDrivers } from './install.ts';
import { DriverSession } from './session.ts';

/**
 * The pause before each request. Each transaction also pauses twice, so that faults are likely to
 * hit open transactions.
 */
const PAUSE_MS = 25;
/**
 * The size of the AUTO_INCREMENT range of each client's table. The ranges are disjoint, because the
 * history checker needs IDs that are unique across tables.
 */
const IDS_PER_TABLE = 100_000_000;

/** One client's statements. Updates are increments, so a duplicated update leaves a wrong value. */
function statementsOf(session: DriverSession, table: string) {
  return {
    insert: (row: string): Promise<number> =>
      session.execute('insert', `INSERT INTO ${table} (name, value) VALUES (?, ?)`, row, 1),
    increment: async (id: number): Promise<void> => {
      const sql = `UPDATE ${table} SET value = value + 1 WHERE id = ?`;
      const count = await session.execute('update', sql, id);
      if (count !== 1) throw new Error(`The update of ID ${id} reported ${count} affected rows`);
    },
    /** Reads a row's value. Returns 0 if the row does not exist. */
    valueOf: (id: number, row: string): Promise<number> => {
      const sql = `SELECT COALESCE(MAX(value), 0) FROM ${table} WHERE id = ? AND name = ?`;
      return session.execute('select', sql, id, row);
    },
  };
}

/** Three autocommit writes, a transaction, and reads of what they wrote. */
function roundOf(session: DriverSession, table: string): Client['round'] {
  const { insert, increment, valueOf } = statementsOf(session, table);
  return async (sendNow, newRow) => {
    const send: Send = async (operations, request) => {
      await sleep(PAUSE_MS);
      return await sendNow(operations, request);
    };
    const create = async (row: string): Promise<number> => {
      const operation = { action: 'create', row, value: 1 } as const;
      return (await send([operation], async () => [{ id: await insert(row) }]))[0]?.id ?? 0;
    };
    const read = (id: number, row: string): Promise<unknown> =>
      send([{ action: 'read', id, newest: true }], async () => {
        const value = await valueOf(id, row);
        return [{ rows: value === 0 ? [] : [[id, row, value]] }];
      });

    const first = newRow();
    const second = newRow();
    const third = newRow();
    const firstId = await create(first);
    await send([{ action: 'replace', row: first, id: firstId, value: 2 }], async () => {
      await increment(firstId);
      return [];
    });
    await read(firstId, first);

    const secondId = await create(second);
    const transaction = [
      { action: 'create', row: third, value: 1 },
      { action: 'replace', row: second, id: secondId, value: 2 },
    ] as const;
    await send(transaction, async () => {
      await session.execute('begin');
      const id = await insert(third);
      await sleep(PAUSE_MS);
      await increment(secondId);
      await sleep(PAUSE_MS);
      if ((await valueOf(id, third)) !== 1)
        throw new Error(`The transaction does not see its own row ${third} at ID ${id}`);
      await session.execute('commit');
      return [{ id }];
    });
    await read(secondId, second);
  };
}

/** Starts one client for each driver. Each keeps one connection to the gateway. */
export async function startDrivers(stage: Stage, reports: Reports): Promise<Clients> {
  const drivers = await installDrivers(stage);
  const account = await createDatabase(stage);
  await using sessions = new AsyncDisposableStack();
  const tables = drivers.map((_, index) => `${GATEWAY_DATABASE}.client${index}`);
  const clients: Client[] = [];
  for (const [index, driver] of drivers.entries()) {
    const table = tables[index] ?? '';
    await onPrimary(
      stage,
      `CREATE TABLE ${table} (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(40), value INT)
      AUTO_INCREMENT = ${index * IDS_PER_TABLE + 1}`,
    );
    const session = sessions.use(new DriverSession(driver, account));
    await session.execute('select', 'SELECT 1');
    clients.push({ name: driver.name, round: roundOf(session, table) });
  }
  const finalRows = tables.map((table) => `TABLE ${table}`).join(' UNION ALL ');
  return runClients(stage, reports, { clients, finalRows, resources: sessions.move() });
}
