import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import { unlessAborted } from '../../../common/mysql-client/async.ts';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import { writeThroughKill } from '../load/write-gap.ts';
import { connectApplication, type Login } from '../servers/application.ts';
import type { Cluster } from './cluster.ts';

const RETRY = { what: 'An insert', timeoutMs: 120_000, everyMs: 10 };

/**
 * The primary's minimum uptime before the kill. holdfast restarts a member immediately only if the
 * member ran for at least ten seconds. The benchmark must include that restart, because it competes
 * with the failover for CPU.
 */
const UPTIME_SECONDS = 12;

/** Inserts rows. After any error it reconnects and inserts another one. */
class Writer {
  readonly acknowledged: number[] = [];
  readonly #login: Login;
  #session: SqlSession | undefined;
  #lastId = 0;

  constructor(login: Login) {
    this.#login = login;
  }

  readonly write = (signal: AbortSignal): Promise<number> =>
    until({ ...RETRY, signal }, async () => {
      this.#lastId += 1;
      try {
        this.#session ??= await connectApplication(this.#login);
        const insert = this.#session.query('INSERT INTO writes VALUES (?)', [this.#lastId]);
        await unlessAborted(insert, signal);
        return this.acknowledged.push(this.#lastId);
      } catch (error) {
        this[Symbol.dispose]();
        throw error;
      }
    });

  [Symbol.dispose](): void {
    this.#session?.destroy();
    this.#session = undefined;
  }
}

async function rowsOf(login: Login, sql: string): Promise<readonly RowDataPacket[]> {
  using session = await connectApplication(login);
  return (await session.query<RowDataPacket[]>(sql))[0];
}

/**
 * Kills the primary while one client writes, and waits until all members are healthy again.
 * @returns milliseconds from the kill until writes resumed
 * @throws Error if an acknowledged write is missing afterward
 */
export async function writeGap(
  { healthy, password }: Cluster,
  signal: AbortSignal,
): Promise<number> {
  const { primary, endpoint } = await healthy();
  const direct = { port: primary.port, password };
  await rowsOf(direct, 'DROP TABLE IF EXISTS writes');
  await rowsOf(direct, 'CREATE TABLE writes (id INT PRIMARY KEY)');
  const [uptime] = await rowsOf(direct, "SHOW GLOBAL STATUS LIKE 'Uptime'");
  await sleep(Math.max(0, UPTIME_SECONDS - Number(uptime?.['Value'])) * 1000, null, { signal });

  using writer = new Writer({ port: endpoint.port, password });
  await writer.write(signal);
  const { killedAt, resumedAt } = await writeThroughKill(primary.pid, writer.write, signal);

  const { port } = (await healthy()).primary;
  const stored = new Set((await rowsOf({ port, password }, 'TABLE writes')).map(({ id }) => id));
  const lost = writer.acknowledged.filter((id) => !stored.has(id));
  if (lost.length > 0) throw new Error(`The failover lost acknowledged rows: ${lost.join(', ')}.`);
  return resumedAt - killedAt;
}
