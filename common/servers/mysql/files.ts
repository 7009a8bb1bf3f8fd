import { join } from 'node:path';
import { Problem } from '../../errors/problem.ts';
import { run, RunError, type RunOptions } from '../../system/run.ts';

/** The paths in a MySQL member's directory. */
export interface MemberDirectory {
  /** The member's top-level directory, such as `.data/mysql-0`. */
  readonly root: string;
  /** mysqld's data directory. */
  readonly data: string;
  /**
   * A directory of hard links to the binary logs. The links preserve the logs when a CLONE deletes
   * the original files.
   */
  readonly binlogsKept: string;
  readonly settings: string;
  /** The `init_file`, which creates missing accounts at each start. */
  readonly accounts: string;
  readonly socket: string;
}

/** The paths in a member's directory, which is given as an absolute path. */
export const memberDirectory = (root: string): MemberDirectory => ({
  root,
  data: join(root, 'data'),
  binlogsKept: join(root, 'binlogs-kept'),
  settings: join(root, 'my.cnf'),
  accounts: join(root, 'accounts.sql'),
  socket: join(root, 'mysqld.sock'),
});

const SCRIPT = join(import.meta.dirname, 'files.sh');
const UPGRADE_SCRIPT = join(import.meta.dirname, '../../upgrades/member-volume.sh');

const linesOf = (text: string): readonly string[] => text.split('\n').filter((line) => line !== '');

/**
 * Runs functions of files.sh on a member's directory, as its pod does on Kubernetes.
 * @param commands shell commands, in which `$1` is the directory
 * @returns the lines of stdout, and the events that the commands logged to stderr
 * @throws Problem if the commands fail, for example on a full disk
 */
export async function runOnFiles(
  { root }: MemberDirectory,
  commands: string,
  options: RunOptions = {},
): Promise<{ readonly lines: readonly string[]; readonly events: readonly string[] }> {
  const script = `set -u; volume=$1; say() { printf '%s\\n' "$*" >&2; }; . "$2"; . "$3"; ${commands}`;
  try {
    const { stdout, stderr } = await run(
      ['sh', '-c', script, 'sh', root, SCRIPT, UPGRADE_SCRIPT],
      options,
    );
    return { lines: linesOf(stdout), events: linesOf(stderr) };
  } catch (cause) {
    if (!(cause instanceof RunError)) throw cause;
    const why = linesOf(cause.output).join('; ');
    throw new Problem(`Preparing the MySQL data in ${root} failed: ${why}`, {
      code: 'START_FAILED',
      cause,
    });
  }
}
