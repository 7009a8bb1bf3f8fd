import type { FieldPacket } from 'mysql2';

/**
 * One row: column name → value. DECIMAL, JSON and DATETIME come as text, BIGINT as a number
 * (as text beyond 2^53), BINARY as a Buffer.
 */
export type Row = Readonly<Record<string, unknown>>;

/** The results of one multi-statement query. */
export interface Results {
  /** The rows of every statement that returns rows, in order. */
  readonly sets: readonly (readonly Row[])[];
  /** The number of rows changed by the last statement that has no result set. */
  readonly affectedRows: number;
  /**
   * The GTID (`uuid:n`) of the transaction that the query committed. Absent if the query committed
   * nothing.
   */
  readonly gtid?: string;
}

interface Header {
  readonly affectedRows: number;
  readonly stateChanges?: { readonly gtids: readonly string[] };
}

/**
 * Normalizes mysql2's results. The driver returns a single result directly, and several results as
 * an array. In that case `fields` is a parallel array, with undefined for each statement that has
 * no result set.
 */
export function readResults(result: unknown, fields: unknown): Results {
  const several =
    Array.isArray(fields) &&
    (fields as readonly (FieldPacket | FieldPacket[] | undefined)[]).some(
      (entry) => entry === undefined || Array.isArray(entry),
    );
  const all = (several ? result : [result]) as readonly (readonly Row[] | Header)[];
  const sets = all.filter((one): one is readonly Row[] => Array.isArray(one));
  const headers = all.filter((one): one is Header => !Array.isArray(one));
  const gtid = headers.flatMap(({ stateChanges }) => stateChanges?.gtids ?? []).at(-1);
  return {
    sets,
    affectedRows: headers.at(-1)?.affectedRows ?? 0,
    ...(gtid !== undefined && { gtid }),
  };
}
