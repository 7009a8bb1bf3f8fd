import type { ObservedRow } from './file-format.ts';
import type { Operations, Read, Write } from './operations.ts';
import type { Violation } from './violation.ts';

/** All writes of one row. */
export class RowWrites {
  readonly row: string;
  /** The row's sort key (`sold_time`), or null if unknown. */
  readonly sold: string | null;
  readonly #writes: readonly Write[];
  /** When the row's first write was acknowledged. Earlier reads may omit the row. */
  readonly #createdMs: number;
  /** When the row's deletion was acknowledged, or Infinity. Later reads may omit the row. */
  readonly #deletedMs: number;

  constructor(row: string, writes: readonly Write[]) {
    this.row = row;
    this.#writes = writes;
    this.sold = writes.find((write) => write.sold !== null)?.sold ?? null;
    const done = writes.filter((write) => write.outcome === 'ok');
    this.#createdMs = Math.min(...done.map((write) => write.endMs));
    this.#deletedMs = Math.min(
      ...done.filter((write) => write.value === null).map((write) => write.endMs),
    );
  }

  /**
   * Whether a read at `readMs` may omit the row: either the insert was not yet acknowledged, or the
   * deletion was already acknowledged.
   */
  mayBeMissing(readMs: number): boolean {
    return this.#createdMs >= readMs || this.#deletedMs < readMs;
  }

  /** Returns the write that sent a value, or undefined if no client wrote it. */
  writeOf(value: number): Write | undefined {
    return this.#writes.find((write) => write.value === value);
  }

  /** The writes that were acknowledged before a time. */
  doneBefore(ms: number): readonly Write[] {
    return this.#writes.filter((write) => write.outcome === 'ok' && write.endMs < ms);
  }

  /**
   * Finds a write that a read should have seen but did not.
   * @param done the writes that took effect before the read started
   * @param shown the value that the read returned, or null if it omitted the row
   * @param endMs when the response arrived
   */
  missed(done: readonly Write[], shown: number | null, endMs = Infinity): Write | undefined {
    if (shown === null)
      return done.find((write) => write.value !== null && !this.#mayBeDeleted(write, endMs));
    const shownWrite = this.writeOf(shown);
    // A write with an unknown outcome can take effect at any later time, even after all others.
    const shownMs = shownWrite?.outcome === 'ok' ? shownWrite.endMs : Infinity;
    // IDs are never reused, so a deleted row must not reappear.
    return done.find((write) => write.value === null || write.startMs > shownMs);
  }

  /** Whether a deletion may have happened after a write and before a time. */
  #mayBeDeleted(after: Write, beforeMs: number): boolean {
    return this.#writes.some(
      (write) =>
        write.value === null &&
        write.outcome !== 'fail' &&
        write.endMs > after.startMs &&
        write.startMs < beforeMs,
    );
  }
}

/** The writes of every row, by its name. */
export const rowsWritten = ({ writes }: Operations): ReadonlyMap<string, RowWrites> =>
  new Map(
    [...Map.groupBy(writes, ({ row }) => row)].map(([row, all]) => [row, new RowWrites(row, all)]),
  );

/** Checks the table's final rows against all earlier responses. */
export function checkFinal(
  { final, reads }: Operations,
  rows: ReadonlyMap<string, RowWrites>,
): readonly Violation[] {
  const strangers = final
    .filter(([, name]) => name === null || !rows.has(name))
    .map(([id]) => invented(`Id ${id} is in the final table, but no client wrote it.`));
  const standing = Map.groupBy(final, ([, name]) => name);
  const lost = [...rows.values()].flatMap((row) => checkRow(row, standing.get(row.row) ?? []));
  return [...strangers, ...lost, ...vanished(reads, rows, standing)];
}

function checkRow(row: RowWrites, standing: readonly ObservedRow[]): readonly Violation[] {
  if (standing.length > 1) {
    const ids = standing.map(([id]) => id).join(', ');
    return [
      {
        kind: 'duplicated',
        text: `Row ${row.row} exists ${standing.length} times, as ids ${ids}.`,
      },
    ];
  }
  const value = standing[0]?.[2] ?? null;
  const lost = row.missed(row.doneBefore(Infinity), value);
  return [
    ...(value === null ? [] : neverWritten(row, value, 'is in the final table')),
    ...(lost === undefined
      ? []
      : [
          {
            kind: 'lost',
            text: `Row ${row.row}: ${wordsOf(lost)} was acknowledged; in the final table, ${thereIs(value)}.`,
          } as const,
        ]),
  ];
}

/**
 * Finds unacknowledged writes that a read returned but that are missing from the final table. These
 * are violations, because a write must not be lost once a client has seen it. Reading from a
 * replaced primary can cause them.
 */
function vanished(
  reads: readonly Read[],
  rows: ReadonlyMap<string, RowWrites>,
  standing: ReadonlyMap<string | null, readonly ObservedRow[]>,
): readonly Violation[] {
  const found = new Map<Write, Violation>();
  for (const { name: read, shown } of reads) {
    for (const [, name, value] of shown) {
      const row = name === null ? undefined : rows.get(name);
      const write = row?.writeOf(value);
      if (row === undefined || write?.outcome !== 'unknown' || found.has(write)) continue;
      const final = standing.get(name)?.[0]?.[2] ?? null;
      if (row.missed([write], final) === undefined) continue;
      const text = `Row ${name}: value ${value} was returned by ${read}; in the final table, ${thereIs(final)}.`;
      found.set(write, { kind: 'vanished', text });
    }
  }
  return [...found.values()];
}

const thereIs = (value: number | null): string =>
  value === null ? 'the row is missing' : `the value is ${value}`;

/** Reports a violation if no client wrote the value, or if its write was rejected. */
export function neverWritten(row: RowWrites, value: number, where: string): readonly Violation[] {
  const write = row.writeOf(value);
  if (write === undefined)
    return [invented(`Row ${row.row}: value ${value} ${where}, but no client wrote it.`)];
  if (write.outcome !== 'fail') return [];
  return [
    invented(
      `Row ${row.row}: value ${value} ${where}, although its write failed ` +
        `(${write.status ?? 'never sent'}).`,
    ),
  ];
}

const invented = (text: string): Violation => ({ kind: 'invented', text });

/** Describes a write for a violation message. */
export const wordsOf = ({ value }: Write): string =>
  value === null ? 'its deletion' : `value ${value}`;
