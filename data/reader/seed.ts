import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../common/async/wait.ts';
import { between } from '../../common/mysql-client/async.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { MemberDirectory } from '../../common/servers/mysql/files.ts';
import { run, type Program } from '../../common/system/run.ts';
import { cloneMember } from '../backup/members/clone-member.ts';
import { vintageOf, type Cluster, type Surveyed } from './cluster.ts';
import { writeVintage, type Vintage } from './vintage.ts';

/** With jitter, so that readers that start together do not choose the same moment. */
const DONOR_POLL_MS = [500, 2000] as const;
const ACKNOWLEDGED_MS = 60_000;

export interface Seeding {
  readonly mysqld: Program;
  readonly directory: MemberDirectory;
  readonly cluster: Cluster;
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

/** Whether all members serve, and replication explains all of their data. */
const isSettled = (cluster: Cluster, survey: readonly Surveyed[]): boolean =>
  cluster.isComplete(survey) &&
  survey.every(
    ({ mark }) => mark.state === 'none' && mark.generation === vintageOf(survey).generation,
  );

/** Waits for a replica that neither a member nor a backup needs. */
async function spareReplica({
  cluster,
  report,
  signal,
}: Seeding): Promise<[MemberAddress, Vintage]> {
  for (;;) {
    await sleep(between(DONOR_POLL_MS), undefined, { signal });
    const survey = await cluster.survey();
    const spare = survey.find(({ isPrimary, isBusy }) => !isPrimary && !isBusy);
    if (!isSettled(cluster, survey)) report('waiting until all members are healthy');
    else if (spare === undefined) report('waiting for another clone to finish');
    else return [spare.member, vintageOf(survey)];
  }
}

/**
 * Replaces a reader's data with a clone of a replica. mysqld must be stopped. The data directory
 * appears only when it is complete, and holds nothing that a failover could undo.
 */
export async function seed(seeding: Seeding): Promise<void> {
  const { mysqld, directory, cluster, report, signal } = seeding;
  const [donor, vintage] = await spareReplica(seeding);
  const scratch = join(directory.root, 'seed');
  const clear = (): Promise<void> => rm(scratch, { recursive: true, force: true, maxRetries: 3 });
  await clear();
  // The rename is atomic, so an interruption leaves no partly deleted data directory.
  if (existsSync(directory.data)) await rename(directory.data, scratch).then(clear);
  try {
    const isSpare = async (): Promise<boolean> => isSettled(cluster, await cluster.survey());
    const cloning = { mysqld, access: cluster.access, directory: scratch, isSpare, report, signal };
    const copy = await cloneMember(cloning, donor);
    const gtids = await cluster.executedOn(donor);
    await until(
      { what: `Checking the clone of ${donor.name}`, timeoutMs: ACKNOWLEDGED_MS, signal },
      async () => (await cluster.compare(gtids))?.isAcknowledged,
    );
    if (!(await isSpare())) throw new Error('A member became unhealthy meanwhile.');
    writeVintage(copy, vintage);
    await run(['sync', '-f', copy]);
    await rename(copy, directory.data);
  } finally {
    await clear();
  }
}
