/** Maps each kind of violation to the report total that counts it. */
const COUNTED_AS = {
  /** An acknowledged write is missing from the final table. */
  lost: 'lost',
  /** A row appears twice, or has two IDs. */
  duplicated: 'duplicated',
  /** A value appears that was never written, was rejected, or had not been sent yet. */
  invented: 'duplicated',
  /** One idempotency key got two different responses. */
  idempotency: 'duplicated',
  /** A read misses a write that was acknowledged more than two seconds earlier. */
  stale: 'wrongReads',
  /** A client does not see its own write. */
  'own write': 'wrongReads',
  /** A page has its rows in the wrong order. */
  order: 'wrongReads',
  /** A read returned an unacknowledged write that is missing from the final table. */
  vanished: 'wrongReads',
  /** No serial order of a row's requests explains all their responses. */
  'not linearizable': 'wrongReads',
} as const;

export type ViolationKind = keyof typeof COUNTED_AS;

/** A consistency violation and its description. */
export interface Violation {
  readonly kind: ViolationKind;
  readonly text: string;
}

/** The violation totals in a report. */
export type ViolationCounts = Readonly<Record<(typeof COUNTED_AS)[ViolationKind], number>>;

export function countsOf(kinds: Iterable<ViolationKind>): ViolationCounts {
  const counts = { lost: 0, duplicated: 0, wrongReads: 0 };
  for (const kind of kinds) counts[COUNTED_AS[kind]] += 1;
  return counts;
}
