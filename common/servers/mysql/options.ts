import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ConfigError } from '../../config/environment.ts';
import type { Settings } from '../../config/schema.ts';
import { isNamedZone } from '../../config/time-zones.ts';
import { argvOf, run, RunError, type Program } from '../../system/run.ts';

/** The options of `mysql.config`, which common/config/mysql-options.ts has accepted. */
export type UserOptions = Settings['mysql']['config'];

/**
 * Lines for the end of `my.cnf`, where they override holdfast's defaults. A named time zone is left
 * to default-time-zone.ts.
 */
export const renderOptions = (options: UserOptions): string =>
  Object.keys(options)
    .filter((name) => name !== 'default_time_zone' || !isNamedZone(String(options[name])))
    .toSorted()
    .map((name) => `${name} = "${String(options[name]).replaceAll(/["\\]/g, '\\$&')}"\n`)
    .join('');

/** The option file's header and the arguments for validating options with mysqld. */
export const VALIDATION = {
  base: '[mysqld]\nsecure_file_priv = NULL\nplugin_load_add = mysql_clone.so\n',
  args: ['--validate-config', '--log-error-verbosity=2'],
} as const;

/** Matches the warnings that mysqld prints when it replaces a value, such as one out of range. */
const REPLACED = /\[MY-0000\d\d\].*(?:adjusted to|Set to)/;

/**
 * Validates the options with `mysqld --validate-config`, without starting a server.
 * @throws ConfigError with mysqld's messages if it rejects or adjusts a value
 */
export async function validateOptions(mysqld: Program, options: UserOptions): Promise<void> {
  if (Object.keys(options).length === 0) return;
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-options-'));
  try {
    const file = join(directory, 'my.cnf');
    writeFileSync(file, VALIDATION.base + renderOptions(options));
    const args = [`--defaults-file=${file}`, ...VALIDATION.args, `--datadir=${directory}`];
    const output = await run(argvOf(mysqld, args), { env: mysqld.env }).then(
      ({ stderr }) => stderr,
      outputOf,
    );
    const problems = optionProblems(output, mysqld.version);
    if (problems.length > 0) throw new ConfigError(problems);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Extracts the errors and adjusted values from the output of `mysqld --validate-config`. */
export const optionProblems = (output: string, version: string): string[] =>
  output
    .split('\n')
    .filter(
      (line) => (line.includes('[ERROR]') && !line.endsWith('Aborting')) || REPLACED.test(line),
    )
    .map(
      (line) =>
        `mysql.config is rejected by MySQL ${version}: ${line.replace(/^.*\] (?:\S+mysqld: )?/, '')}`,
    );

function outputOf(error: unknown): string {
  if (error instanceof RunError && error.output.includes('[ERROR]')) return error.output;
  throw error;
}
