import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { TestMember } from '../../proof/harness/servers.ts';
import { STRICT, waitFor } from '../../proof/harness/wait.ts';

/** The `skip` option of a test that traces mysqld. */
export const NEEDS_STRACE: string | false =
  spawnSync('strace', ['-V']).status === 0 && process.getuid?.() === 0
    ? false
    : 'needs strace and root';

/** Detaches from mysqld, and returns how often it synced the file. */
type Detach = () => Promise<number>;

/** The paths of a member's current binary log or relay log, and of the next few. */
function logFiles(dataDir: string, log: string): readonly string[] {
  const numbers = readdirSync(dataDir).map((name) =>
    Number(new RegExp(`^${log}\\.(\\d+)$`).exec(name)?.[1] ?? 0),
  );
  return Array.from({ length: 6 }, (_, ahead) =>
    join(realpathSync(dataDir), `${log}.${String(Math.max(...numbers) + ahead).padStart(6, '0')}`),
  );
}

/** Counts the syncs of a member's binary log or relay log, and optionally delays each. */
export async function traceSyncs(
  { pid, dataDir }: TestMember,
  log: 'binlog' | 'relay',
  delayMs = 0,
): Promise<Detach> {
  const calls = 'fsync,fdatasync';
  const strace = spawn(
    'strace',
    [
      '-f',
      '-p',
      String(pid),
      ...logFiles(dataDir, log).flatMap((path) => ['-P', path]),
      '-e',
      `trace=${calls}`,
      ...(delayMs > 0 ? ['-e', `inject=${calls}:delay_enter=${delayMs * 1000}`] : []),
    ],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const closed = once(strace, 'close');
  let output = '';
  strace.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await waitFor('strace to attach', () => output.includes('attached'), {
    ...STRICT,
    why: () => output,
  });
  return async () => {
    strace.kill();
    await closed;
    return output.match(/f(?:data)?sync\(/g)?.length ?? 0;
  };
}
