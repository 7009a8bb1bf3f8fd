import { type Duplex, Readable } from 'node:stream';
import type { Connection } from 'mysql2';
import { columnsOf, exactValue } from '../../../common/servers/mysql/columns.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { Broken } from '../errors.ts';
import { type MigrationSession, translated } from '../session.ts';
import type { Table } from '../snapshot/tables.ts';
import { Batch, type Row } from './batch.ts';

/**
 * Streams a table's rows, reading one batch ahead. If iteration stops early, the caller must close
 * the session.
 */
export async function batchesOf(
  reader: MigrationSession,
  table: Table,
  condition = 'TRUE',
): Promise<AsyncIterable<Batch>> {
  const columns = (await columnsOf(reader, table)).filter(({ generation }) => generation === null);
  const { connection } = reader.connection as unknown as {
    readonly connection: Connection & { readonly stream: Duplex };
  };
  const batches = new Readable({
    objectMode: true,
    highWaterMark: 1,
    read: () => connection.resume(),
  });
  const fail = (error: unknown): void => void batches.destroy(translated(reader.server, error));
  // Watch the socket, because the driver emits no error on a streamed query when the connection is
  // lost.
  const onClose = (): void => fail(new Error('the connection was closed'));
  connection.stream.once('close', onClose);

  let batch = new Batch(table, columns);
  const values = columns.flatMap(exactValue).join() || '1';
  connection
    .query({
      sql: bytesOf(`SELECT ${values} FROM ${table.path} AS t USE INDEX () WHERE ${condition}`),
      rowsAsArray: true,
      typeCast: (field) => field.string('latin1'),
    })
    .on('error', fail)
    .on('result', (row) => {
      try {
        batch.add(row as unknown as Row);
      } catch (cause) {
        const problem = `Cannot copy a row of ${table.path} exactly: ${(cause as Error).message}`;
        batches.destroy(new Broken(`${problem}. Change the row on the source.`, { cause }));
      }
      if (!batch.isFull) return;
      if (!batches.push(batch)) connection.pause();
      batch = new Batch(table, columns);
    })
    .on('end', () => {
      connection.stream.off('close', onClose);
      if (batch.rows > 0) batches.push(batch);
      batches.push(null);
    });
  return batches;
}
