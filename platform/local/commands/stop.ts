import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { watchIo } from '../../../common/system/io-progress.ts';
import { type Identity, isAlive, signalProcess } from '../../../common/system/processes.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import { plainProgress } from '../../../common/terminal/progress.ts';
import { shardDirectories } from '../shards/paths.ts';
import { endLeft } from '../stack/bring-up.ts';
import { pathsIn } from '../stack/layout.ts';
import { readRecord, type RecordedProcess } from '../supervisor/record.ts';
import { notRunning } from './running.ts';

/**
 * How long to wait for the supervisor to exit. It exceeds the sum of all its processes' stop
 * timeouts. It starts again while a member is writing its data.
 */
const TIMEOUT_MS = 90_000;
const PROGRESS_MS = 20_000;

/** `holdfast stop`: stops a local stack, or the processes that a killed supervisor left running. */
export async function stop({ data: dataDir }: { readonly data: string }): Promise<number> {
  // Looks for the supervisor's PID file in every shard's directory, because shard 0 may have
  // stopped before the others.
  const records = shardDirectories(dataDir)
    .map((directory) => readRecord(pathsIn(directory).record))
    .filter((found) => found !== undefined);
  const [record] = records;
  if (record === undefined) {
    print(notRunning(dataDir));
    return EXIT.ok;
  }
  const { supervisor } = record;
  if (!isAlive(supervisor)) {
    await endLeft(dataDir, plainProgress(print));
    print('The supervisor had been killed. Its orphaned processes have now been stopped.');
    return EXIT.ok;
  }
  signalProcess(supervisor.pid, 'SIGTERM');
  await untilStopped(
    supervisor,
    records.flatMap(({ processes }) => processes),
  );
  print('All processes have stopped.');
  return EXIT.ok;
}

async function untilStopped(
  supervisor: Identity,
  processes: readonly RecordedProcess[],
): Promise<void> {
  const members = processes
    .filter(({ kind }) => kind === 'mysql')
    .map((member) => ({ member, hasWorked: watchIo(member.pid) }));
  let movedAt = performance.now();
  let checkedAt = movedAt;
  while (isAlive(supervisor)) {
    const now = performance.now();
    if (now - checkedAt > PROGRESS_MS) {
      checkedAt = now;
      const busy = members.filter(({ member, hasWorked }) => hasWorked() && isAlive(member));
      if (busy.length > 0) movedAt = now;
      for (const { member } of busy) print(`${member.name} is still writing its data.`);
    }
    if (now - movedAt > TIMEOUT_MS)
      throw new Problem(stillRuns(supervisor.pid), { code: 'STOP_FAILED' });
    await sleep(100);
  }
}

const stillRuns = (pid: number): string =>
  `The supervisor (pid ${pid}) did not stop within ${TIMEOUT_MS / 1000} s. Run kill -9 ` +
  `${pid}, then npx holdfast stop to stop the remaining processes.`;
