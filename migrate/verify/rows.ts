import { Refused } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { sumOfHashes } from '../snapshot/definitions.ts';
import { type Column, columnsOf, type Table } from '../snapshot/tables.ts';
import { exactValue } from '../snapshot/values.ts';

/**
 * Values of these column types are hashed before they are concatenated with the rest of the row,
 * because a concatenation is limited to `max_allowed_packet`.
 */
const LONG_TYPES = /blob|text|json|geom|point|linestring|polygon|vector/;

/**
 * Encodes a column for hashing. A length prefix makes the boundaries between values unambiguous.
 */
const encoded = (column: Column): readonly string[] =>
  exactValue(column).flatMap((value) =>
    LONG_TYPES.test(column.type)
      ? [`IFNULL(SHA2(${value}, 256), 'NULL')`]
      : [`IFNULL(LENGTH(${value}), 'NULL')`, `CAST(${value} AS BINARY)`],
  );

/**
 * Returns the row count and a hash of all rows. CHECKSUM TABLE is unsuitable, because it depends on
 * the storage format.
 */
export async function rowsFingerprint(reader: MigrationSession, table: Table): Promise<string> {
  const stored = (await columnsOf(reader, table)).filter(
    ({ generation }) => generation !== 'VIRTUAL',
  );
  const row = `CONCAT_WS(_binary',', ${stored.flatMap(encoded).join() || "''"})`;
  const fingerprint = await reader.value(
    `SELECT CONCAT_WS(' ', COUNT(*), ${sumOfHashes(row)}) FROM ${table.path} AS t USE INDEX ()`,
  );
  const [warning] = await reader.query<{ Message: string }>('SHOW WARNINGS LIMIT 1');
  if (warning === undefined && fingerprint !== undefined) return fingerprint;
  throw new Refused(
    `Cannot verify ${table.path} on the ${reader.server.kind}: ${warning?.Message}`,
  );
}
