import { after } from 'node:test';
import { rows, run, value } from '../../../gateway/testing/queries.ts';
import { GatewayBed } from '../../gateway.ts';
import { waitFor } from '../../wait.ts';

/** The test bed that all tests of a file share. Each file starts the gateways that it needs. */
export const bed = await GatewayBed.start();
after(() => bed.stop());

/** Opens a connection through a gateway, and runs the statements on it. */
export const session = async (...statements: string[]) => run(await bed.connect(), ...statements);

/** Waits until all members have the primary's commits, and returns a query's rows on each. */
export async function onEachMember(sql: string) {
  const executed = await value(await session(), 'SELECT @@gtid_executed');
  return Promise.all(
    bed.cluster.members.map(async ({ port }) => {
      using member = await bed.connect({ port });
      await member.query('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [executed]);
      return await rows(member, sql);
    }),
  );
}

/**
 * Starts watching for held statements, which a gateway delays until a member can serve them.
 * @returns a function that waits until a gateway has held a statement since this call
 */
export async function watchHolds(): Promise<() => Promise<void>> {
  const counts = async () => {
    const pages = await Promise.all(bed.gateways.map((_, index) => bed.metrics(index)));
    return pages.map((page) => /held_statements_total (\d+)/.exec(page)?.[1]).join();
  };
  const before = await counts();
  return () => waitFor('a held statement', async () => (await counts()) !== before);
}
