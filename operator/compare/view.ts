import { Gauge, type Registry } from 'prom-client';
import type { Comparing } from './commands.ts';
import { TOO_MANY_TABLES } from './listing.ts';

/** The state of the comparison of the members' rows, in the operator's status. */
export interface ComparisonView {
  /** When all members were last found equal in all tables, in ISO 8601 format; null if never. */
  readonly verifiedAt: string | null;
  /** The time since then, or else since this operator became active. */
  readonly ageSeconds: number;
  /** The number of tables that are still to be compared on some member. */
  readonly pendingTables: number;
  /** The replicas on which a table that DDL has rebuilt is among them. */
  readonly unverified: readonly string[];
  /** Why the last attempt failed, or why a replica cannot be compared now. */
  readonly problem: string | null;
}

function describeObstacles({ context, eligibility }: Comparing): string | null {
  if (context.comparisons.listing?.isTooLarge === true) return TOO_MANY_TABLES;
  const primary = context.comparisons.size > 0 ? eligibility.primary : undefined;
  const texts = [...(primary ? eligibility.obstacles(primary) : [])].flatMap(([name, why]) =>
    why === undefined ? [] : `${name} is not compared, because ${why}`,
  );
  return texts.join('; ') || null;
}

export function comparisonView(comparing: Comparing): ComparisonView {
  const { comparisons } = comparing.context;
  const { verifiedAt, activeSince, problem = describeObstacles(comparing) } = comparing.comparer;
  return {
    verifiedAt: verifiedAt === undefined ? null : new Date(verifiedAt).toISOString(),
    ageSeconds: Math.round((Date.now() - (verifiedAt ?? activeSince)) / 1000),
    pendingTables: comparisons.size,
    unverified: comparisons.unverified,
    problem,
  };
}

export function comparisonGauges(
  registers: Registry[],
): (snapshot: { comparison?: ComparisonView }) => void {
  const age = new Gauge({
    name: 'holdfast_operator_data_verified_age_seconds',
    help: 'Time since all members were last found to have the same rows, or else since this operator became active',
    registers,
  });
  return ({ comparison }) => age.set(comparison?.ageSeconds ?? 0);
}
