import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { DATABASE, USERS } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { argvOf, attached } from '../../../common/system/run.ts';
import { memberDirectory } from '../../../servers/mysql/files.ts';
import { findMysql } from '../programs/programs.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { membersFrom, pathsIn } from '../stack/layout.ts';
import { requireStatus } from './running.ts';

/** The client's ways to name root. */
const asksForRoot = (args: readonly string[]): boolean =>
  args.some(
    (arg, index) =>
      /^(?:-u|--user=)root$/.test(arg) ||
      (/^(?:-u|--user)$/.test(arg) && args[index + 1] === 'root'),
  );

/**
 * `holdfast mysql`: runs a MySQL client on the primary, on this terminal. With `-u root` it uses
 * the socket, the only way in for root.
 * @param args the client's own options
 */
export async function mysql(dataDir: string, args: readonly string[]): Promise<number> {
  const { basePort, operator } = await requireStatus(dataDir);
  const passwords = readSecrets(pathsIn(dataDir).secrets).mysql;
  const primary = membersFrom(basePort).find(({ name }) => name === operator?.primary);
  if (primary === undefined)
    throw new Problem(
      'No MySQL member is currently the primary. Check npx holdfast status, then retry.',
      { code: 'NO_PRIMARY' },
    );
  const { mysql: client } = await findMysql({ cacheDir: CACHE_DIR, report: () => {} });
  const options = asksForRoot(args)
    ? [
        `--defaults-file=${writeOptions(dataDir, 'root', passwords.root)}`,
        '--protocol=SOCKET',
        `--socket=${shortest(memberDirectory(pathsIn(dataDir).process(primary.name)).socket)}`,
      ]
    : [
        `--defaults-file=${writeOptions(dataDir, USERS.migration, passwords.migration)}`,
        // The admin port accepts connections when max_connections is reached.
        `--host=${primary.host}`,
        `--port=${primary.adminPort}`,
        '--protocol=TCP',
        '--get-server-public-key',
      ];
  return attached(argvOf(client, [...options, `--database=${DATABASE}`, ...args]), client.env);
}

/** The path of a socket may have only about 100 bytes. */
function shortest(path: string): string {
  const fromHere = relative(process.cwd(), path);
  return fromHere.length < path.length ? fromHere : path;
}

/** A file with the password, mode 0600: every user can read the arguments of a program. */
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
