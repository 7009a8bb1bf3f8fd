/*
 * Checks a recorded history of HTTP requests for consistency violations. `record-requests.ts` records the
 * history in the format that `file-format.ts` defines. `check.ts` then verifies the final table
 * (`rows.ts`), every read (`reads.ts`), and each row's linearizability (`linearizable.ts`).
 */

import { readFileSync } from 'node:fs';
import { EXIT } from '../../../common/terminal/command.ts';
import { checkHistory, sizeOf } from './check.ts';

/** `holdfast history`: checks histories that drills have written. */
export const history = (_options: object, files: readonly string[]): Promise<number> =>
  Promise.resolve(Math.max(...files.map(checked)));

function checked(file: string): number {
  try {
    const verdict = checkHistory(readFileSync(file, 'utf8'));
    const { wrong } = verdict;
    const count =
      wrong.length === 0 ? 'No violations found.' : `Violations found (${wrong.length}):`;
    process.stdout.write(`${file}: ${sizeOf(verdict)} ${count}\n`);
    for (const { kind, text } of wrong) process.stdout.write(`  ${kind}: ${text}\n`);
    return wrong.length === 0 ? EXIT.ok : EXIT.failed;
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const why = isMissing
      ? 'file not found. Drills write their histories to drill-reports/.'
      : (error as Error).message;
    process.stderr.write(`${file}: ${why}\n`);
    return isMissing ? EXIT.usage : EXIT.failed;
  }
}
