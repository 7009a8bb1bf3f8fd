import type { Cluster } from '../peers/cluster.ts';
import type { BenchContext } from '../rounds.ts';
import { connectApplication } from '../servers/application.ts';
import { replicated } from './fill.ts';

const WRITERS = 4;
const BATCH_ROWS = 500;
/** The number of rows between two waits for the replicas. */
const STEP_ROWS = 20_000;

export interface Filling {
  readonly table: string;
  readonly rows: number;
  /** The SQL expressions for the columns after the ID. */
  readonly values: string;
}

/** Fills a table from several sessions at once, so that each member lays out its pages differently. */
export async function fillConcurrently(
  { signal, say }: BenchContext,
  { healthy, password }: Cluster,
  { table, rows, values }: Filling,
): Promise<void> {
  const { primary, replicas } = await healthy();
  using sessions = new DisposableStack();
  const open = async <T extends Disposable>(one: Promise<T>): Promise<T> => sessions.use(await one);
  const login = { port: primary.port, password };
  const writers = await Promise.all(
    Array.from({ length: WRITERS }, () => open(connectApplication(login))),
  );
  const source = await open(primary.root());
  const followers = await Promise.all(replicas.map(({ root }) => open(root())));
  for (let start = 1; start <= rows; start += STEP_ROWS) {
    signal.throwIfAborted();
    let next = start;
    const end = Math.min(rows, next + STEP_ROWS - 1);
    const writing = writers.map(async (writer) => {
      while (next <= end) {
        const first = next;
        next = Math.min(end + 1, next + BATCH_ROWS);
        await writer.query(`INSERT INTO ${table} WITH RECURSIVE ids (id) AS
          (SELECT ${first} UNION ALL SELECT id + 1 FROM ids WHERE id < ${next - 1})
          SELECT id, ${values} FROM ids`);
      }
    });
    await Promise.all(writing);
    await replicated(source, followers);
    if (end % (10 * STEP_ROWS) === 0) say(`${table}: ${Math.round((100 * end) / rows)}% inserted`);
  }
}
