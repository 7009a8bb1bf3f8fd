import { accessSync, constants, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathFrom, UsageError } from '../../common/terminal/command.ts';
import { stampNow } from '../../common/terminal/reports.ts';
import { reportFilters } from '../../drills/report.ts';
import { failureOf } from '../failure.ts';
import { run } from '../program.ts';
import { translate, type Translation } from './aliases.ts';
import { withOldFields } from './reports.ts';

/** Runs a command line of this release or an earlier one. Hints go to standard error only. */
export async function runWithAliases(args: readonly string[]): Promise<void> {
  try {
    const translation = await translate(args, process.env);
    for (const hint of translation.hints) process.stderr.write(`Warning: ${hint}\n`);
    Object.assign(process.env, translation.env);
    reportFilters.push(withOldFields);
    const file = reportFileOf(translation);
    let json: string | undefined;
    reportFilters.push((report) => {
      json = `${JSON.stringify(report, undefined, 2)}\n`;
      return report;
    });
    await run(translation.args);
    if (file !== undefined && json !== undefined) save(file, json);
  } catch (error) {
    const { text, exitCode } = failureOf(error);
    process.stderr.write(text);
    process.exitCode = exitCode;
  }
}

/**
 * Resolves the report's path and checks that it is writable. This happens before the command runs,
 * because the report may take an hour to produce.
 */
function reportFileOf({ reportFile, reportDirectory }: Translation): string | undefined {
  const name =
    reportDirectory === undefined ? reportFile : join(reportDirectory, `${stampNow()}.json`);
  if (name === undefined) return undefined;
  const file = pathFrom(name);
  try {
    if (reportDirectory !== undefined) mkdirSync(dirname(file), { recursive: true });
    if (statSync(file, { throwIfNoEntry: false })?.isDirectory())
      throw new Error('it is a directory');
    accessSync(existsSync(file) ? file : dirname(file), constants.W_OK);
  } catch (cause) {
    throw cannotWrite(file, cause);
  }
  return file;
}

function save(file: string, json: string): void {
  try {
    writeFileSync(file, json);
  } catch (cause) {
    throw cannotWrite(file, cause);
  }
}

const cannotWrite = (file: string, cause: unknown): UsageError =>
  new UsageError(
    `Cannot write the report to ${file}: ${(cause as Error).message}. Choose a writable path.`,
    { cause },
  );
