import type { Report } from '../../drills/report.ts';

const withVictim = <T extends { readonly failedOnBroken: number }>(figures: T) => ({
  ...figures,
  failedOnVictim: figures.failedOnBroken,
});

/** Adds the field names of 0.1.0 to a JSON report. */
export function withOldFields(report: Report): Report {
  const added = (fields: object): Report => ({ ...report, ...fields });
  if ('sums' in report) return added({ sums: withVictim(report.sums), gone: report.changedRows });
  if ('outcomes' in report) {
    const outcomes = report.outcomes.map((outcome) => {
      if (outcome.kind !== 'judged') return outcome;
      const { verdict } = outcome;
      return { ...outcome, verdict: { ...verdict, figures: withVictim(verdict.figures) } };
    });
    return added({ outcomes, medians: report.complaints });
  }
  const results = report.results.map(({ rows, ...result }) => ({
    ...result,
    rows: rows.map(({ target, ...row }) => ({
      ...row,
      ...(target && {
        target: { kind: target[0] === '≥' ? 'at least' : 'at most', ratio: target[1] },
      }),
    })),
  }));
  return added({ results, load: 'wrk', node: process.version });
}
