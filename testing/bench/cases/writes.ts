import { toWrite } from '../../../common/mysql-client/writes/insert.ts';
import { IN_TRANSACTION } from '../../../common/mysql-client/writes/once.ts';
import { toPacket } from '../../../common/mysql-client/writes/retry.ts';
import { API_PATH, EPOCH_TABLE } from '../../../common/names.ts';
import { resource } from '../../../service/property/fields-and-order.ts';
import { statements, type Statement } from '../load/statements.ts';
import { mixed as mix, type TrafficRequest } from '../load/traffic.ts';
import { http, alternate, loadRow, type Case } from '../rounds.ts';
import { stack } from '../servers/stack.ts';

export const PROPERTY = {
  address: '12 Station Street, Ironbark',
  suburb_name: 'Ironbark',
  property_type: 'house',
  bedrooms: 3,
  bathrooms: 2,
  carparks: 1,
  land_size: 600,
  price: 750_000.5,
  sold_time: '2016-05-07T10:00:00+10:00',
  link: 'https://example.com/property/bench',
};

/**
 * The request that write benchmarks send. Its row sorts after all list pages that the benchmarks
 * read, so those pages do not change.
 */
export const POST: TrafficRequest = {
  method: 'POST',
  path: API_PATH,
  body: JSON.stringify(PROPERTY),
};

/**
 * Returns the SQL that the service sends for {@link POST}, with a random idempotency key, and without
 * the checks for a deadline and for earlier attempts that precede it.
 */
function statementOfPost(): Statement {
  const claim = { key: Buffer.alloc(32), request: Buffer.alloc(32, 1) };
  const returning = { id: 'id', etag: resource.etag };
  const insert = { table: 'property', row: resource.validate(PROPERTY), returning, claim };
  const { sql, values } = toPacket(toWrite(insert), { epochTable: EPOCH_TABLE });
  const key = `X'${claim.key.toString('hex')}'`;
  const begin = `SET ${IN_TRANSACTION}; START TRANSACTION`;
  return { sql: `${begin}; ${sql.replace(key, 'RANDOM_BYTES(32)')}`, values };
}

/** The total number of write connections of two Koa processes. */
const WRITE_CONNECTIONS = 80;

export const post = (clients: number): Case => ({
  name: `post-${clients}`,
  says:
    `POST by ${clients === 1 ? '1 client' : `${clients} clients`}, ` +
    'compared with the same SQL sent directly through mysql2',
  run: async (context) => {
    const { stack: running, uncachedUrl } = await stack(context.testBed);
    const connections = Math.max(1, Math.min(clients, WRITE_CONNECTIONS) / 2);
    const [posts, direct] = await alternate(
      [
        http({ ...context, clients }, 'POST', uncachedUrl, [POST]),
        await statements('direct SQL', running, {
          statements: [statementOfPost()],
          connections,
        }),
      ],
      context,
    );
    return [loadRow('POST', posts, { what: 'direct SQL', results: direct })];
  },
});

const PAGES = Array.from(
  { length: 1000 },
  (_, index) => `${API_PATH}?start=${index * 10}&limit=10`,
);

/** The minimum run time. Writes build up background work, whose cost only shows after a while. */
const LEAST_SECONDS = 20;

export const mixed = (cache: 'on' | 'off'): Case => ({
  name: `mixed-edge-${cache}`,
  says: `95% reads and 5% writes, nginx cache ${cache}, compared with reads only`,
  run: async (context) => {
    const { url, uncachedUrl } = await stack(context.testBed);
    const load = (what: string, writes: readonly TrafficRequest[]) => {
      const traffic = mix({ pages: PAGES, writes, writeShare: 0.05, count: 50_000, seed: 1 });
      return http(context, what, cache === 'on' ? url : uncachedUrl, traffic);
    };
    const pace = { ...context, seconds: Math.max(context.seconds, LEAST_SECONDS) };
    const [both, reads] = await alternate(
      [load('reads and writes', [POST]), load('reads only', [])],
      pace,
    );
    const target = ['≥', 0.5] as const;
    return [loadRow('reads and writes', both, { what: 'reads only', results: reads, target })];
  },
});
