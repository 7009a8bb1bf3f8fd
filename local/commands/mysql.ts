import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DATABASE, USERS } from '../../common/names.ts';
import { diskProblem, Problem } from '../programs/problem.ts';
import { findMysql } from '../programs/programs.ts';
import { argvOf, attached } from '../programs/run.ts';
import { readSecrets } from '../stack/data-folder.ts';
import { CACHE_DIR, membersFrom, pathsIn } from '../stack/layout.ts';
import { requireStatus } from './running.ts';

/**
 * `holdfast mysql`: runs a MySQL client on the primary, on this terminal.
 * @param args the client's own options
 */
export async function mysql(dataDir: string, args: readonly string[]): Promise<number> {
  const { basePort, operator } = await requireStatus(dataDir);
  const password = readSecrets(pathsIn(dataDir).secrets).mysql.migration;
  const primary = membersFrom(basePort).find(({ name }) => name === operator?.primary);
  if (primary === undefined)
    throw new Problem('There is no primary at the moment: see npx holdfast status, and try again.');
  const { mysql: client } = await findMysql({ cacheDir: CACHE_DIR, report: () => {} });
  const options = [
    `--defaults-file=${writeOptions(dataDir, password)}`, `--host=${primary.host}`,
    // The admin port accepts connections when max_connections is reached.
    `--port=${primary.adminPort}`,
    '--protocol=TCP', '--get-server-public-key', `--database=${DATABASE}`,
  ];
  return attached(argvOf(client, [...options, ...args]), client.env);
}

/** A file with the password, mode 0600: every user can read the arguments of a program. */
function writeOptions(dataDir: string, password: string): string {
  const path = join(dataDir, 'mysql-client.cnf');
  const text = `[client]\nuser=${USERS.migration}\npassword="${password}"\n`;
  try {
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  } catch (error) {
    throw diskProblem(error, 'Writing the settings of the MySQL client', dataDir);
  }
}
