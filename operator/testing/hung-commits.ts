import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { outcomeOf } from '../../gateway/testing/queries.ts';
import type { TestMember } from '../../testing/harness/servers.ts';

/**
 * Creates commits that hang while waiting for a replica's acknowledgment. Stops the replicas'
 * receiver threads, and runs each SQL script on the primary until its commit is in the binary log.
 * The commits are on disk when this returns, so they survive a power cut.
 * Stop all operators first, or they would restart the receivers.
 * @returns a function that waits for the outcome of each script
 */
export async function hangCommits(
  primary: TestMember,
  replicas: readonly TestMember[],
  scripts: readonly string[],
): Promise<() => Promise<unknown[]>> {
  for (const replica of replicas) await replica.run("STOP REPLICA IO_THREAD FOR CHANNEL ''");
  using observer = await primary.connect('operator');
  const status = async (column: 'File' | 'Position'): Promise<string> =>
    String((await observer.query<RowDataPacket[]>('SHOW BINARY LOG STATUS'))[0][0]?.[column]);
  const position = (): Promise<string> => status('Position');
  const outcomes: Promise<unknown>[] = [];
  for (const script of scripts) {
    const before = await position();
    const client = await primary.connect('operator');
    const run = async (): Promise<void> => {
      for (const statement of script.split(';')) await client.query(statement);
    };
    outcomes.push(outcomeOf(run()).finally(() => client.destroy()));
    await waitFor(`the commit of ${script}`, async () => (await position()) !== before, STRICT);
  }
  // The position advances before mysqld syncs the log, and a kill in between prevents that sync.
  await using binlog = await open(join(primary.dataDir, await status('File')));
  await binlog.sync();
  return () => Promise.all(outcomes);
}
