import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { argvOf } from '../../common/system/run.ts';
import { testPrograms, type TestMember } from '../../testing/harness/servers.ts';

/** What `mysqlbinlog` prints for the binary logs in a member's `binlogs-kept`, with their rows. */
export async function readKeptBinlogs({ directory }: TestMember): Promise<string> {
  const { mysqlbinlog } = await testPrograms();
  const files = readdirSync(directory.binlogsKept, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /binlog\.\d+/.test(entry.name))
    .map(({ parentPath, name }) => join(parentPath, name));
  const [program = '', ...args] = argvOf(mysqlbinlog, [
    '--no-defaults',
    '--base64-output=decode-rows',
    '--verbose',
    ...files,
  ]);
  return execFileSync(program, args, {
    env: { ...process.env, ...mysqlbinlog.env },
    maxBuffer: 1e9,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: 60_000,
  });
}
