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

interface BenchReport {
  readonly machine: string;
  readonly pairs: number;
  readonly seconds: number;
  readonly production: boolean;
  readonly results: readonly {
    readonly rows: readonly { readonly target?: readonly [string, number] }[];
  }[];
}

/** The machine-readable result of a command. */
export type Report = DrillReport | ChaosReport | BenchReport;

/**
 * Functions that transform every report, in order, before the report is printed. For backward
 * compatibility, cli/compat/ registers filters that support the field names and the `--json FILE`
 * option of earlier releases.
 */
export const reportFilters: ((report: Report) => Report)[] = [];

/** Passes a report through the filters, and prints it if `json` is set. */
export function publish(report: Report, { json }: { readonly json?: boolean }): void {
  const filtered = reportFilters.reduce((current, filter) => filter(current), report);
  if (json === true) process.stdout.write(`${JSON.stringify(filtered, undefined, 2)}\n`);
}
