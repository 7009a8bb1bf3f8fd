import { tableText } from '../command.ts';
import type { History } from '../sql/index.ts';

/** What a chaos run has done. */
export class Totals {
  rounds = 0;
  passedRounds = 0;
  /** The number of faults by kind. Each part of a generated fault counts. */
  readonly faults: Record<string, number> = {};
  /** The number of SQL operations by type and outcome. */
  readonly operations: Record<string, { ok: number; failed: number; unknown: number }> = {};

  addRound(isPassed: boolean, faults: readonly string[], operations: History['operations']): void {
    this.rounds += 1;
    if (isPassed) this.passedRounds += 1;
    for (const kind of faults) this.faults[kind] = (this.faults[kind] ?? 0) + 1;
    for (const { type, outcome } of operations) {
      const counts = (this.operations[type] ??= { ok: 0, failed: 0, unknown: 0 });
      counts[outcome] += 1;
    }
  }
}

const tableOf = <T>(
  heads: readonly string[],
  all: Record<string, T>,
  cells: (value: T) => readonly number[],
): readonly string[] => {
  const rows = Object.entries(all)
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, value]) => [name, ...cells(value).map(String)]);
  return rows.length === 0 ? [] : [tableText([heads, ...rows])];
};

export const summaryOf = ({ rounds, passedRounds, faults, operations }: Totals): string =>
  [
    ...tableOf(['fault', 'count'], faults, (count) => [count]),
    ...tableOf(
      ['SQL operation', 'ok', 'failed', 'unknown'],
      operations,
      ({ ok, failed, unknown }) => [ok, failed, unknown],
    ),
    `${passedRounds} of ${rounds} rounds passed.`,
  ].join('\n');
