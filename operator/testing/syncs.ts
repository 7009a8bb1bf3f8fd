import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { TestMember } from '../../testing/harness/servers.ts';
import { strace, SYNC_CALLS } from '../../testing/harness/strace.ts';

/** Detaches from the process, and returns how often it synced the file. */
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

/** Counts a process's syncs of a member's binary log or relay log, and optionally delays each. */
export async function traceSyncs(
  { pid, dataDir }: Pick<TestMember, 'pid' | 'dataDir'>,
  log: 'binlog' | 'relay',
  delayMs = 0,
): Promise<Detach> {
  const trace = await strace(pid, [
    ...logFiles(dataDir, log).flatMap((path) => ['-P', path]),
    `--trace=${SYNC_CALLS}`,
    ...(delayMs > 0 ? [`--inject=${SYNC_CALLS}:delay_enter=${delayMs * 1000}`] : []),
  ]);
  return async () => (await trace.stop()).match(/f(?:data)?sync\(/g)?.length ?? 0;
}
