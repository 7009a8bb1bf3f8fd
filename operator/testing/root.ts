import { execFile } from 'node:child_process';
import type { RowDataPacket } from 'mysql2/promise';
import { argvOf } from '../../common/system/run.ts';
import { TEST_PASSWORDS, testPrograms, type TestMember } from '../../testing/harness/servers.ts';

/** Runs statements as root in a new session, and then closes the session. */
export async function asRoot(member: TestMember, sql: string): Promise<void> {
  using connection = await member.connectAsRoot();
  await connection.query(sql);
}

/**
 * Runs a query on each member, and returns the first value of each result, in the order of
 * `members`.
 */
export const valueOnEach = (members: readonly TestMember[], sql: string): Promise<unknown[]> =>
  Promise.all(
    members.map(async (member) => {
      using connection = await member.connect('operator');
      const [[row]] = await connection.query<RowDataPacket[]>(sql);
      return Object.values(row ?? {})[0] as unknown;
    }),
  );

/** Runs `mysql` or `mysqldump` as root on a member's socket. */
export async function clientAsRoot(
  program: 'mysql' | 'mysqldump',
  { directory }: TestMember,
  args: readonly string[],
  input = '',
): Promise<{ readonly stdout: string; readonly stderr: string }> {
  const { mysql } = await testPrograms();
  const path = `${mysql.command.at(-1) ?? ''}${program === 'mysqldump' ? 'dump' : ''}`;
  const [command = '', ...rest] = argvOf(
    { ...mysql, command: [...mysql.command.slice(0, -1), path] },
    ['--no-defaults', '-uroot', `--socket=${directory.socket}`, ...args],
  );
  const env = { ...process.env, ...mysql.env, MYSQL_PWD: TEST_PASSWORDS.root };
  return new Promise((resolve) => {
    const { stdin } = execFile(
      command,
      rest,
      { env, maxBuffer: 1e8, timeout: 120_000 },
      (_, stdout, stderr) => resolve({ stdout, stderr }),
    );
    // Ignore write errors: the client stops reading its input at its first error.
    stdin?.on('error', () => undefined).end(input);
  });
}
