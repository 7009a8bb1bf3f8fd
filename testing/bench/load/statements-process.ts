/**
 * A load generator process. It reads a {@link StatementOrder} as JSON from stdin, and prints a
 * {@link LoadResult}.
 */
import { json } from 'node:stream/consumers';
import { createConnection } from 'mysql2/promise';
import { DATABASE } from '../../../common/names.ts';
import { percentile } from '../../../common/values/median.ts';
import type { LoadResult } from './result.ts';
import type { StatementOrder } from './statements.ts';

const options = (await json(process.stdin)) as StatementOrder;
const { host, port, user, password, statements, seconds } = options;
// Use the same connection options as the service.
const connections = await Promise.all(
  Array.from({ length: options.connections }, () =>
    createConnection({
      host,
      port,
      user,
      password,
      database: DATABASE,
      multipleStatements: true,
      charset: 'utf8mb4',
      dateStrings: true,
      supportBigNumbers: true,
      timezone: 'Z',
      allowPublicKeyRetrieval: true,
      flags: ['-LOCAL_FILES', '-FOUND_ROWS'],
    }),
  ),
);
const [times, startedMs]: [number[], number] = [[], performance.now()];
let at = process.pid % statements.length;
await Promise.all(
  connections.map(async (connection) => {
    while (performance.now() < startedMs + seconds * 1000) {
      const statement = statements[(at = (at + 1) % statements.length)];
      if (statement === undefined) throw new RangeError('A load needs at least one statement.');
      const sentMs = performance.now();
      await connection.query(statement.sql, [...statement.values]);
      times.push(performance.now() - sentMs);
    }
  }),
);
const perSecond = times.length / ((performance.now() - startedMs) / 1000);
const result: LoadResult = { perSecond, p99Ms: percentile(times, 99), failed: 0 };
for (const connection of connections) connection.destroy();
process.stdout.write(JSON.stringify(result));
