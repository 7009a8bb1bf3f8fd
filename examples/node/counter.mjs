// Increments a counter on one connection until Ctrl-C. It never retries or reconnects.
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';

/** @type {string | undefined} */
const uri = process.env.DATABASE_URL;
if (!uri) {
  process.stderr.write('Set DATABASE_URL to the output of: npx holdfast database url NAME\n');
  process.exit(2);
}

const connection = await createConnection({ uri, allowPublicKeyRetrieval: true });
await connection.query('CREATE TABLE IF NOT EXISTS counter (id INT PRIMARY KEY, value INT)');
await connection.query('REPLACE INTO counter VALUES (1, 0)');

for (let writes = 1; ; writes += 1) {
  await connection.query('UPDATE counter SET value = value + 1');
  const [[{ value, id }]] = await connection.query('SELECT value, @@server_id AS id FROM counter');
  process.stdout.write(`${writes} writes, counter ${value}, server ${id}\n`);
  await sleep(200);
}
