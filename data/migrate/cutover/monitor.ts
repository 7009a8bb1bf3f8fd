import { setTimeout as sleep } from 'node:timers/promises';
import { currentPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { MIGRATION } from '../state.ts';
import { audit } from './audit.ts';
import { record, type Row, type Sides } from './control-lock.ts';
import { writableOf } from './fence.ts';
import { rememberTopology } from './replicas.ts';
import { requireDistinct, watched } from './watch.ts';

const INTERVAL_MS = 5000;
/**
 * The number of polls between scans of the binary log for unexpected writes. Scans are infrequent
 * because they are expensive: with GTIDs, the server reads a log file from the beginning.
 */
const POLLS_PER_AUDIT = 60;

/**
 * Polls throughout a migration for conditions that could let both the source and the cluster accept
 * writes. Resolves when aborted.
 */
export async function monitor(
  servers: Sides<Server>,
  id: string,
  log: (text: string) => void,
  stop: AbortSignal,
): Promise<void> {
  async function poll(audits: boolean, signal: AbortSignal): Promise<void> {
    using cluster = await MigrationSession.open(servers.cluster, signal);
    const row = await MIGRATION.read(cluster);
    if (row?.value.id === id && !row.value.isRestored && !row.value.cutover && !row.value.ending)
      await watched({ servers: [servers.source], signal }, async (inTime) => {
        using source = await MigrationSession.open(servers.source, inTime);
        await inspect({ source, cluster }, row);
        if (audits) await audit({ source, cluster, signal: inTime }, row.value.databases);
        await source.connection.end();
      });
    await cluster.connection.end();
  }

  let lastReason: string | undefined;
  for (let count = 1; !stop.aborted; count += 1) {
    try {
      await sleep(INTERVAL_MS, undefined, { signal: stop });
      await watched({ servers: [servers.cluster], signal: stop }, (signal) =>
        poll(count % POLLS_PER_AUDIT === 0, signal),
      );
      lastReason = undefined;
    } catch (error) {
      // Only log the error, because the source server may have been shut down. The `holdfast
      // migrate` commands repeat these checks, and report any error to the user.
      const { message } = error as Error;
      if (!stop.aborted && message !== lastReason) log(`cannot monitor the migration: ${message}`);
      lastReason = message;
    }
  }
}

async function inspect({ source, cluster }: Sides<MigrationSession>, row: Row): Promise<void> {
  const { phase, wayBack, broken, databases } = row.value;
  await requireDistinct(source, cluster);
  await rememberTopology(source, cluster);
  if (phase !== 'promoted' || wayBack || broken !== undefined) return;
  if ((await writableOf(source, databases)).length === 0) return;
  // The source must stay read-only after the cutover, but has become writable. Set the cutover back
  // to its last stage, `retiring`, in which the reconciler makes the source read-only and warns the
  // user.
  const equalAt = await currentPosition(cluster);
  await record(cluster, row, { cutover: { stage: 'retiring', equalAt } });
}
