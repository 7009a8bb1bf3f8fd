import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Connection, ConnectionOptions, ResultSetHeader } from 'mysql2/promise';
import { Clients } from '../../harness/clients.ts';
import { connectSql, type SqlSession } from '../../harness/sql.ts';
import { waitFor } from '../../harness/wait.ts';

export type Side = 'source' | 'cluster';

/**
 * Creates the test application's tables. `ledger` has no unique key, so a write that is applied
 * twice shows as a duplicate row.
 */
export const LEDGER = `CREATE TABLE counter (id INT PRIMARY KEY, n INT NOT NULL);
  INSERT INTO counter VALUES (1, 0);
  CREATE TABLE ledger (n INT NOT NULL, token CHAR(36) NOT NULL)`;

const PAUSE_MS = 50;

interface Write {
  readonly side: Side;
  readonly n: number;
  readonly token: string;
}

/**
 * An application that keeps trying to write to both the source and the cluster. Each write takes
 * the next value of a counter. If both servers are ever writable at once, counter values repeat, or
 * alternate between the servers.
 */
export class Writers extends Clients<Write> {
  readonly #errors = new Map<Side, unknown>();

  constructor(loginAt: (side: Side) => ConnectionOptions) {
    super();
    for (const side of ['source', 'cluster'] as const) {
      const login = loginAt(side);
      const client = {
        connect: () => connectSql(login),
        keepsConnection: true,
        pauseMs: PAUSE_MS,
        errorPauseMs: PAUSE_MS,
        onError: (error: unknown) => void this.#errors.set(side, error),
      };
      this.addSql(client, (session) => write(side, session));
    }
  }

  /** Waits until the given server (the source or the cluster) has acknowledged more writes. */
  async untilAccepted(side: Side): Promise<void> {
    const { length } = this.acknowledged;
    const hasAccepted = (): boolean => {
      if (this.acknowledged.slice(length).filter((one) => one.side === side).length > 2)
        return true;
      throw this.#errors.get(side);
    };
    await waitFor(`the ${side} to accept writes`, hasAccepted, 120_000);
  }

  /**
   * The order in which the source and the cluster accepted writes, such as `['source', 'cluster']`
   * after one cutover.
   */
  get turns(): readonly Side[] {
    const sides = this.acknowledged.toSorted((a, b) => a.n - b.n).map(({ side }) => side);
    return sides.filter((side, index) => side !== sides[index - 1]);
  }

  /** Asserts that the session's database has each acknowledged write, and no write twice. */
  async assertKept(session: SqlSession): Promise<void> {
    const expected = [...this.acknowledged];
    const sql = 'SELECT n, token FROM ledger ORDER BY n';
    const rows = (await session.query({ sql, rowsAsArray: true }))[0] as unknown as unknown[][];
    const misplaced = rows.find(([n], index) => n !== index + 1);
    const lost = expected.filter(({ n, token }) => rows[n - 1]?.[1] !== token);
    assert.deepEqual({ misplaced, lost }, { misplaced: undefined, lost: [] });
    assert.notEqual(expected.length, 0);
  }
}

async function write(side: Side, session: Connection): Promise<Write> {
  const token = randomUUID();
  await session.query('BEGIN');
  const [{ insertId: n }] = await session.query<ResultSetHeader>(
    'UPDATE counter SET n = LAST_INSERT_ID(n + 1)',
  );
  await session.query('INSERT INTO ledger VALUES (?, ?)', [n, token]);
  await session.query('COMMIT');
  return { side, n, token };
}
