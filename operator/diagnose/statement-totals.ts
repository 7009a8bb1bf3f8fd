import type { Digest, StatementCost } from './digests.ts';

/** How many statements are kept from before the restarts of members. */
const KEPT = 2000;

const keyOf = ({ database, digest }: StatementCost): string => `${digest} ${database}`;

/** Adds up the costs of equal statements. @returns the costliest first */
function summed(costs: readonly StatementCost[]): readonly StatementCost[] {
  const sums = new Map<string, StatementCost>();
  for (const cost of costs) {
    const { database, digest, statement } = cost;
    const sum = sums.get(keyOf(cost));
    sums.set(keyOf(cost), {
      database,
      digest,
      statement,
      calls: cost.calls + (sum?.calls ?? 0),
      totalSeconds: cost.totalSeconds + (sum?.totalSeconds ?? 0),
      maxSeconds: Math.max(cost.maxSeconds, sum?.maxSeconds ?? 0),
      rowsExamined: cost.rowsExamined + (sum?.rowsExamined ?? 0),
    });
  }
  return [...sums.values()].toSorted((a, b) => b.totalSeconds - a.totalSeconds);
}

/** MySQL sums up picoseconds in 64 bits, which overflow after 213 days of a statement's time. */
const WRAP_SECONDS = 2 ** 64 / 1e12;

function unwrapped(digest: Digest, known: Digest | undefined): Digest {
  if (known?.firstSeen !== digest.firstSeen) return digest;
  const wraps = Math.max(
    0,
    Math.ceil((known.totalSeconds - digest.totalSeconds) / WRAP_SECONDS - 0.1),
  );
  return { ...digest, totalSeconds: digest.totalSeconds + wraps * WRAP_SECONDS };
}

/**
 * The statement digests of all members, including those that a member has lost in a restart.
 * Performs no I/O.
 */
export class StatementTotals {
  /** The last reading of each digest, by member. */
  readonly #current = new Map<string, Map<string, Digest>>();
  #earlier: readonly StatementCost[] = [];

  /**
   * Records a member's digests. A repeated or late reading changes nothing.
   * @param isComplete the member has no other digests
   */
  record(member: string, digests: readonly Digest[], isComplete: boolean): void {
    const before = this.#current.get(member) ?? new Map<string, Digest>();
    const now = isComplete ? new Map<string, Digest>() : new Map(before);
    for (const digest of digests) {
      const known = before.get(keyOf(digest));
      const isLate = known?.firstSeen === digest.firstSeen && known.calls > digest.calls;
      now.set(keyOf(digest), isLate ? known : unwrapped(digest, known));
    }
    const lost = [...before]
      .filter(([key, { firstSeen }]) => now.get(key)?.firstSeen !== firstSeen)
      .map(([, digest]) => digest);
    if (lost.length > 0) this.#earlier = summed([...this.#earlier, ...lost]).slice(0, KEPT);
    this.#current.set(member, now);
  }

  /** All statements, the costliest first. */
  get costs(): readonly StatementCost[] {
    const current = this.#current.values().flatMap((digests) => digests.values());
    return summed([...this.#earlier, ...current]);
  }
}
