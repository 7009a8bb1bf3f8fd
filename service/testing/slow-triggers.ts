import type { TestContext } from 'node:test';
import type { Connection, ResultSetHeader } from 'mysql2/promise';

/** A request body whose write takes `ms` milliseconds under {@link addSlowTriggers}. */
export const slowRow = (address: string, ms: number): object => ({
  address,
  suburb_name: 'slow',
  land_size: ms,
});

/**
 * Delays each change of a {@link slowRow} until the test ends.
 * @returns a function that counts the delays since its last call, including those rolled back
 */
export async function addSlowTriggers(
  t: TestContext,
  primary: Connection,
): Promise<() => Promise<number>> {
  const rows = { INSERT: 'NEW', UPDATE: 'NEW', DELETE: 'OLD' };
  // A rollback does not give back an AUTO_INCREMENT value.
  await primary.query('CREATE TABLE slow_run (id INT AUTO_INCREMENT PRIMARY KEY)');
  for (const [event, row] of Object.entries(rows)) {
    await primary.query(`CREATE TRIGGER slow_${event} BEFORE ${event} ON property FOR EACH ROW
      IF ${row}.suburb_name = 'slow' THEN
        INSERT INTO slow_run VALUES (); DO SLEEP(${row}.land_size / 1000);
      END IF`);
  }
  t.after(async () => {
    for (const event of Object.keys(rows)) await primary.query(`DROP TRIGGER slow_${event}`);
    await primary.query('DROP TABLE slow_run');
  });
  let last = 0;
  return async () => {
    const [{ insertId }] = await primary.query<ResultSetHeader>('INSERT INTO slow_run VALUES ()');
    const runs = insertId - last - 1;
    last = insertId;
    return runs;
  };
}
