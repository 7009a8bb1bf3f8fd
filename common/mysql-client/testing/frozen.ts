import { connect } from '../index.ts';

/**
 * A client process for a test to freeze. It locks a row in a transaction, prints "locked", and
 * waits forever. Arguments: port, password.
 */
const [port = '', password = ''] = process.argv.slice(2);
const account = { user: 'holdfast_service', password, database: 'holdfast' };
const db = connect({ members: [`127.0.0.1:${port}`], ...account });
await db.transaction(async (tx) => {
  await tx.query('UPDATE stock SET pieces = pieces - 1 WHERE id = 1');
  process.stdout.write('locked\n');
  await new Promise(() => undefined);
});
