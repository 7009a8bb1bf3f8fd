import type { Totals } from './chaos/summary.ts';
import type { Outcome, Sums } from './results.ts';

/** The output of `drill --json`. */
interface DrillReport {
  readonly passed: boolean;
  readonly slack: number;
  readonly production: boolean;
  readonly outcomes: readonly Outcome[];
  /** Failures that belong to no single run, such as a median above its limit. */
  readonly complaints: readonly string[];
}

/** The output of `chaos --json`. */
interface ChaosReport extends Pick<Totals, 'faults' | 'operations'> {
  readonly passed: boolean;
  readonly seed: number;
  /** The faults that the machine cannot inject, each with the reason. */
  readonly skipped: readonly string[];
  /** The totals of the API load, and the number of all rounds. */
  readonly sums: Sums & { readonly rounds: number };
  readonly complaints: readonly string[];
  /** Violations for rows that changed after the chaos round that wrote them had been verified. */
  readonly changedRows: readonly string[];
}

/** Prints a report if `json` is set. */
export function publish(
  report: DrillReport | ChaosReport,
  { json }: { readonly json?: boolean },
): void {
  if (json === true) process.stdout.write(`${JSON.stringify(report, undefined, 2)}\n`);
}
