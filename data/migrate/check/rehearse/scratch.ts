import { randomBytes } from 'node:crypto';
import { quoted } from '../../../../common/sql/quote.ts';
import { LOAD_SETTINGS } from '../../copy/writer.ts';
import { Unavailable } from '../../errors.ts';
import type { Server } from '../../server.ts';
import { MigrationSession } from '../../session.ts';
import { databasesOn } from '../schema.ts';

/*
 * A rehearsal's databases have generated names among those reserved for holdfast, so the name alone
 * identifies a leftover. The session that creates them holds a named lock.
 */

const SCRATCH = /^holdfast_rehearsal_[\da-f]{16}_\d+$/;
const CLEANUP_TIMEOUT_MS = 30_000;
/** For a process that is stopping. MySQL completes a DROP DATABASE without its client. */
const SHORT_TIMEOUT_MS = 3000;

async function lockAndDrop(session: MigrationSession): Promise<void> {
  // The wait_timeout frees the lock of a client whose machine has failed.
  await session.query(`${LOAD_SETTINGS}, wait_timeout = 150, lock_wait_timeout = 60`);
  if ((await session.value("SELECT GET_LOCK('holdfast.rehearsal', 60)")) !== '1')
    throw new Unavailable('Another check is rehearsing a migration');
  for (const name of await databasesOn(session))
    if (SCRATCH.test(name)) await session.query(`DROP DATABASE ${quoted(name)}`);
}

/** Drops the databases of rehearsals that have ended or were interrupted. */
export async function removeRehearsals(
  cluster: Server,
  signal: AbortSignal = AbortSignal.timeout(CLEANUP_TIMEOUT_MS),
): Promise<void> {
  using session = await MigrationSession.open(cluster, signal);
  await lockAndDrop(session);
}

/**
 * Runs `work`, and then drops the databases that it has created.
 * @param work must name each database with the prefix and a number
 */
export async function withScratch<T>(
  cluster: Server,
  signal: AbortSignal,
  work: (session: MigrationSession, prefix: string) => Promise<T>,
): Promise<T> {
  try {
    using session = await MigrationSession.open(cluster, signal);
    await lockAndDrop(session);
    const result = await work(session, `holdfast_rehearsal_${randomBytes(8).toString('hex')}_`);
    // The errors of a demoted primary say nothing about the schema.
    await session.confirm();
    return result;
  } finally {
    await removeRehearsals(
      cluster,
      signal.aborted ? AbortSignal.timeout(SHORT_TIMEOUT_MS) : signal,
    );
  }
}
