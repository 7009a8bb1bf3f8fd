import { createInterface } from 'node:readline';
import { createConnection, type ResultSetHeader, type RowDataPacket } from 'mysql2/promise';

/* The mysql2 client, with prepared statements. session.ts describes its input and output. */

const { DB_HOST = '', DB_PORT, DB_NAME = '', DB_USER = '', DB_PASSWORD = '' } = process.env;

async function main(): Promise<void> {
  const connection = await createConnection({
    host: DB_HOST,
    port: Number(DB_PORT),
    database: DB_NAME,
    user: DB_USER,
    password: DB_PASSWORD,
    allowPublicKeyRetrieval: true,
  });
  connection.on('error', fail);
  for await (const line of createInterface(process.stdin)) {
    const [verb, sql = '', ...fields] = line.split('\t');
    const values = fields.map((field) => (/^\d+$/.test(field) ? Number(field) : field));
    let result = 0;
    if (verb === 'begin') await connection.beginTransaction();
    else if (verb === 'commit') await connection.commit();
    else if (verb === 'select') {
      const [[row]] = await connection.execute<RowDataPacket[]>({ sql, rowsAsArray: true }, values);
      result = Number(row?.[0]);
    } else {
      const [{ insertId, affectedRows }] = await connection.execute<ResultSetHeader>(sql, values);
      result = verb === 'insert' ? insertId : affectedRows;
    }
    process.stdout.write(`${result}\n`);
  }
  await connection.end();
}

function fail(error: unknown): never {
  process.stderr.write(`${String(error)}\n`);
  process.exit(1);
}

await main().catch(fail);
