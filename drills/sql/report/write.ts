import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { timelinePage, type FailureReport } from './timeline.ts';

/**
 * Writes `report.json` and `timeline.html`, and creates the directory if necessary.
 * @returns the path of the timeline
 */
export function writeFailureReport(directory: string, report: FailureReport): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'report.json'), `${JSON.stringify(report)}\n`);
  const page = join(directory, 'timeline.html');
  writeFileSync(page, timelinePage(report));
  return page;
}
