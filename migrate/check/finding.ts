import { printable } from '../../common/terminal/printable.ts';
import { Refused } from '../errors.ts';

export interface Finding {
  /** An error stops the migration. */
  readonly severity: 'error' | 'warning';
  readonly problem: string;
  readonly remedy: string;
}

const finding =
  (severity: Finding['severity']) =>
  (problem: string, remedy: string): Finding => ({
    severity,
    problem: printable(problem),
    remedy: printable(remedy),
  });

export const blocker = finding('error');
export const warning = finding('warning');

/** Drops the false entries from a list of `condition && finding` expressions. */
export const found = (...all: readonly (Finding | false)[]): readonly Finding[] =>
  all.filter((one) => one !== false);

/**
 * Stops the operation if the checks found any errors. Warnings are ignored.
 * @throws Refused with the problem and remedy of each error
 */
export function refuse(findings: readonly Finding[]): void {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length > 0)
    throw new Refused(errors.map(({ problem, remedy }) => `${problem} ${remedy}`).join('\n'));
}
