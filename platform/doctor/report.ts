import { styleText } from 'node:util';
import { printable } from '../../common/terminal/printable.ts';
import type { Finding, Result } from './finding.ts';

/** The result of `holdfast doctor`. */
export interface Report {
  /** The report's heading, which says which machine, stack or Kubernetes namespace was checked. */
  readonly subject: string;
  /**
   * True if a running stack or an installation was checked, and false if only the prerequisites
   * were.
   */
  readonly installed: boolean;
  readonly findings: readonly Finding[];
}

const COLORS = { ok: 'green', warning: 'yellow', error: 'red', unknown: 'red' } as const;
const RESULT_WIDTH = 'warning'.length;

/**
 * Formats the report for a terminal. Messages are escaped, because they can contain text from logs
 * and events.
 */
export function reportLines({ subject, findings }: Report): readonly string[] {
  const width = Math.max(...findings.map(({ check }) => check.length));
  const indent = ' '.repeat(RESULT_WIDTH + width + 4);
  const lines = findings.flatMap(({ check, result, cause, remedy }) => [
    `${styleText(COLORS[result], result.padEnd(RESULT_WIDTH))}  ${check.padEnd(width)}  ${printable(cause)}`,
    ...(remedy === null ? [] : [`${indent}Remedy: ${printable(remedy)}`]),
  ]);
  const count = (wanted: Result): number =>
    findings.filter(({ result }) => result === wanted).length;
  const summary = `Errors: ${count('error')}. Warnings: ${count('warning')}. Could not run: ${count('unknown')}.`;
  return [styleText('bold', printable(subject)), '', ...lines, '', summary];
}
