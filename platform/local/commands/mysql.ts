import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { TimeoutError, until } from '../../../common/async/wait.ts';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { DATABASE, USERS } from '../../../common/names.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { argvOf, attached, run, type RunError } from '../../../common/system/run.ts';
import { memberForClient } from '../../status/view.ts';
import { findMysql } from '../programs/programs.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { membersFrom, pathsIn } from '../stack/layout.ts';
import { requireStatus } from './running.ts';

const WAIT = { what: 'Waiting for a primary', timeoutMs: 10_000, everyMs: 200, failOnError: true };

/**
 * Waits until the stack's status names a primary. The status names none during a failover, or while
 * the primary is too busy to respond.
 */
async function waitForPrimary(dataDir: string): Promise<MemberAddress> {
  try {
    return await until(WAIT, async () => {
      const { basePort, operator } = await requireStatus(dataDir);
      return membersFrom(basePort).find(({ name }) => name === memberForClient(operator));
    });
  } catch (cause) {
    if (!(cause instanceof TimeoutError)) throw cause;
    throw new Problem(
      'No MySQL member is currently the primary. Check npx holdfast status, then retry.',
      { code: 'NO_PRIMARY', cause },
    );
  }
}

/**
 * `holdfast mysql`: runs an interactive mysql client against the primary, as root over the Unix
 * socket. If `max_connections` is reached, it uses the admin port, which root cannot reach,
 * unless the arguments choose a socket or a user.
 * @param args options to pass to the client
 */
export async function mysql(dataDir: string, args: readonly string[]): Promise<number> {
  const primary = await waitForPrimary(dataDir);
  const passwords = readSecrets(pathsIn(dataDir).secrets).mysql;
  const { mysql: client } = await findMysql();
  let options = [
    `--defaults-file=${writeOptions(dataDir, 'root', passwords.root)}`,
    '--protocol=SOCKET',
    `--socket=${shortest(memberDirectory(pathsIn(dataDir).process(primary.name)).socket)}`,
  ];
  const isFull = await run(argvOf(client, [...options, '-e', 'DO 1']), { env: client.env }).then(
    () => false,
    ({ output }: RunError) => output.includes('ERROR 1040'),
  );
  if (isFull && !args.some((arg) => /^(?:-[Su]|--socket|--user)/.test(arg))) {
    process.stderr.write(
      `max_connections is reached: connecting as ${USERS.migration} to the admin port.\n`,
    );
    options = [
      `--defaults-file=${writeOptions(dataDir, USERS.migration, passwords.migration)}`,
      `--host=${primary.host}`,
      `--port=${primary.adminPort}`,
      '--protocol=TCP',
      '--get-server-public-key',
    ];
  }
  return attached(argvOf(client, [...options, `--database=${DATABASE}`, ...args]), client.env);
}

/**
 * The shorter of the absolute and the relative path. A Unix socket's path is limited to about 100
 * bytes.
 */
function shortest(path: string): string {
  const fromHere = relative(process.cwd(), path);
  return fromHere.length < path.length ? fromHere : path;
}

/**
 * Writes the password to an option file with mode 0600, because command-line arguments are visible
 * to all users.
 */
function writeOptions(dataDir: string, user: string, password: string): string {
  const path = join(dataDir, user === 'root' ? 'mysql-root.cnf' : 'mysql-client.cnf');
  const text = `[client]\nuser=${user}\npassword="${password}"\n`;
  try {
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  } catch (error) {
    throw diskProblem(error, 'Writing the option file of the mysql client', dataDir);
  }
}
