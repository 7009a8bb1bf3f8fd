import { LOOPBACK, USERS } from '../../names.ts';
import { argvOf, type Program } from '../../system/run.ts';

/* Builds command lines for the shell scripts that the local stack shares with the pods. */

/** Quotes arguments and joins them into a shell command line. */
export const quoted = (words: readonly string[]): string =>
  words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');

/** The shell command that runs a program. */
export function shellCommand(program: Program, args: readonly string[]): string {
  const env = Object.entries(program.env).map(([name, value]) => `${name}=${value}`);
  return `env ${quoted([...env, ...argvOf(program, args)])}`;
}

/** The mysql command in batch mode with the supervisor account. Add `--port` and MYSQL_PWD. */
export const supervisorClient = (mysql: Program): string =>
  shellCommand(mysql, [
    '--no-defaults',
    `--host=${LOOPBACK}`,
    `--user=${USERS.supervisor}`,
    '--connect-timeout=3',
    '--get-server-public-key',
    '--batch',
    '--skip-column-names',
  ]);
