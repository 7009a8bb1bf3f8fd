import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import type { GatewayBed } from '../harness/gateway.ts';
import type { Finding } from './judge/verdict.ts';
import { select } from './servers/databases.ts';

export const CONTENTION_SCHEMA = `USE shop;
  CREATE TABLE tag (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) UNIQUE);
  CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40));
  CREATE TABLE transfer (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40));
  CREATE TABLE account (id INT PRIMARY KEY, balance INT); INSERT INTO account VALUES (0, 0), (1, 0);
  CREATE TABLE mutex (id INT PRIMARY KEY); INSERT INTO mutex VALUES (0), (1)`;

const TABLES = ['tag', 'item', 'transfer'] as const;
const PAUSE_MS = 60;

interface Attempt {
  readonly table: (typeof TABLES)[number];
  readonly name: string;
  id?: number;
  outcome: 'committed' | 'aborted' | 'closed';
}

/** Sessions on both gateways that compete for rows and IDs during one fault. */
export class Contention {
  readonly #attempts: Attempt[] = [];
  readonly #findings: Finding[] = [];
  readonly #workers: Promise<void>[] = [];
  readonly #connections: Connection[] = [];
  readonly #over = Promise.withResolvers<void>();
  #isOver = false;

  async start(bed: GatewayBed): Promise<void> {
    const connect = async (gateway: number): Promise<Connection> => {
      const connection = await bed.connectTo(gateway);
      this.#connections.push(connection);
      return connection;
    };
    const writers = TABLES.flatMap((table) =>
      [0, 1, 2, 3].map(async (worker) => {
        const connection = await connect(worker % 2);
        this.#workers.push(this.#write(connection, table, worker));
      }),
    );
    const pairs = [0, 1].map(async (id) => {
      const [holder, waiter] = await Promise.all([connect(id), connect(1 - id)]);
      const lock = `SELECT id FROM mutex WHERE id = ${id} FOR UPDATE`;
      for (const connection of [holder, waiter]) await connection.query('BEGIN');
      await holder.query(lock);
      this.#workers.push(this.#compete(holder, waiter, lock));
    });
    await Promise.all([...writers, ...pairs]);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    this.#over.resolve();
    await Promise.all(this.#workers);
    for (const connection of this.#connections) connection.destroy();
  }

  get commits(): number {
    return this.#attempts.filter(({ outcome }) => outcome === 'committed').length;
  }

  /** Checks the invariants, and empties the tables for the next fault. */
  async check(root: Connection): Promise<readonly Finding[]> {
    await root.query('USE shop');
    const [wrong] = await select(
      root,
      'SELECT balance FROM account WHERE balance <> (2 * id - 1) * (SELECT COUNT(*) FROM transfer)',
    );
    if (wrong) this.#report('silent', `The balance ${wrong[0]} does not match the transfers`);
    for (const table of TABLES) {
      const rows = await select<[number, string]>(root, `TABLE ${table}`);
      const attempts = this.#attempts.filter((attempt) => attempt.table === table);
      for (const [name, group] of Map.groupBy(attempts, (attempt) => attempt.name)) {
        const ids = rows.filter((row) => row[1] === name).map(([id]) => id);
        const most = group.every(({ outcome }) => outcome === 'aborted') ? 0 : 1;
        if (
          ids.length > most ||
          group.some(({ outcome, id }) => outcome === 'committed' && id !== ids[0])
        )
          this.#report(
            'silent',
            `The table has the IDs [${ids.join()}] after ${JSON.stringify(group)}`,
          );
      }
      await root.query(`DELETE FROM ${table}`);
    }
    await root.query('UPDATE account SET balance = 0');
    return this.#findings;
  }

  /**
   * Inserts rows in a loop. Workers 0 and 1 always use explicit transactions. In the `tag` table,
   * every fourth insert uses the same unique name in all workers, so that they conflict.
   */
  async #write(connection: Connection, table: Attempt['table'], worker: number): Promise<void> {
    const isTransaction = worker < 2 || table === 'transfer';
    const upsert = table === 'tag' ? 'ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)' : '';
    for (let turn = 1; !this.#isOver; turn += 1) {
      const name = table === 'tag' && turn % 4 === 0 ? `all ${turn}` : `${worker} ${turn}`;
      const attempt: Attempt = { table, name, outcome: 'closed' };
      this.#attempts.push(attempt);
      attempt.outcome = await this.#outcomeOf(async () => {
        if (isTransaction) await connection.query('BEGIN');
        if (table === 'transfer') await transfer(connection);
        const sql = `INSERT INTO ${table} (name) VALUES ('${name}') ${upsert}`;
        attempt.id = (await connection.query<ResultSetHeader>(sql))[0].insertId;
        await sleep(PAUSE_MS);
        if (isTransaction) await connection.query('COMMIT');
      });
      if (table === 'item' && attempt.outcome !== 'committed')
        this.#report('promise', `A plain insert failed: ${JSON.stringify(attempt)}`);
      if (attempt.outcome === 'closed') return;
    }
  }

  /**
   * Checks that a row lock stays exclusive across the fault: if `waiter` gets the lock before
   * `holder` sends COMMIT, at most one of them may commit.
   */
  async #compete(holder: Connection, waiter: Connection, lock: string): Promise<void> {
    const order: string[] = [];
    const outcomes = await Promise.all([
      this.#outcomeOf(async () => {
        await this.#over.promise;
        order.push('released');
        await holder.query('COMMIT');
      }),
      this.#outcomeOf(async () => {
        await waiter.query(lock);
        order.push('acquired');
        await waiter.query('COMMIT');
      }),
    ]);
    if (order[0] === 'acquired' && outcomes.every((outcome) => outcome === 'committed'))
      this.#report('silent', `Two transactions held this lock at once, and committed: ${lock}`);
  }

  async #outcomeOf(transaction: () => Promise<void>): Promise<Attempt['outcome']> {
    try {
      await transaction();
      return 'committed';
    } catch (error) {
      const { errno = 0 } = error as { readonly errno?: number };
      if (errno === 1213) return 'aborted';
      if (errno > 0) this.#report('promise', `Unexpected error ${errno}: ${String(error)}`);
      return 'closed';
    }
  }

  #report(kind: Finding['kind'], text: string): void {
    this.#findings.push({ kind, field: 'contention', text });
  }
}

/**
 * Moves one unit between two balances by reading and then writing them. If a row lock is lost in
 * between, the result is a detectable lost update.
 */
async function transfer(connection: Connection): Promise<void> {
  const [row] = await select(connection, 'SELECT balance FROM account WHERE id = 0 FOR UPDATE');
  await connection.query(`UPDATE account SET balance = ${Number(row?.[0]) - 1} WHERE id = 0`);
  await connection.query('UPDATE account SET balance = balance + 1 WHERE id = 1');
}
