import { printable } from '../../../common/terminal/printable.ts';
import { Refused } from '../errors.ts';

/**
 * In the order of a report. An `error` stops the migration. With something `incompatible`, the data
 * can be copied, but the application may not work. A `note` has details instead of a remedy.
 */
export const SEVERITIES = ['error', 'incompatible', 'warning', 'note'] as const;

export interface Finding {
  readonly severity: (typeof SEVERITIES)[number];
  readonly problem: string;
  /** May have several lines. Each SQL statement has its own, which ends with a semicolon. */
  readonly remedy: string;
}

/** The remedy is given as lines. A line feed within one is escaped, because names can have them. */
const finding =
  (severity: Finding['severity']) =>
  (problem: string, ...remedy: readonly (string | readonly string[])[]): Finding => ({
    severity,
    problem: printable(problem),
    remedy: remedy.flat().map(printable).join('\n'),
  });

export const blocker = finding('error');
export const incompatible = finding('incompatible');
export const warning = finding('warning');
export const note = finding('note');

/** Drops the false entries from a list of `condition && finding` expressions. */
export const found = (...all: readonly (Finding | false)[]): readonly Finding[] =>
  all.filter((one) => one !== false);

/** Formats a finding for the report. */
export const linesOf = ({ severity, problem, remedy }: Finding): readonly string[] => [
  `${severity}: ${problem}`,
  ...remedy
    .split('\n')
    .filter(Boolean)
    .map((line) => `  ${line}`),
];

/**
 * Stops the operation if the checks found any errors. Other findings are ignored.
 * @throws Refused with the problem and remedy of each error
 */
export function refuse(findings: readonly Finding[]): void {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length > 0)
    throw new Refused(errors.map(({ problem, remedy }) => `${problem} ${remedy}`).join('\n'));
}
