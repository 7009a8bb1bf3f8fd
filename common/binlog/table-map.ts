/** The bodies of Table_map and row events start with the ID of their table. */
export const tableIdIn = (body: Buffer): number => body.readUIntLE(0, 6);

/** The names in the body of a Table_map event. */
export function tableNameIn(body: Buffer): readonly [database: string, table: string] {
  const databaseEnd = 9 + body.readUInt8(8);
  const tableEnd = databaseEnd + 2 + body.readUInt8(databaseEnd + 1);
  return [body.toString('utf8', 9, databaseEnd), body.toString('utf8', databaseEnd + 2, tableEnd)];
}
