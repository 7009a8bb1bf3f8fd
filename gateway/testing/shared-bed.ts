import { after } from 'node:test';
import { GatewayBed } from '../../proof/harness/gateway.ts';
import { waitFor } from '../../proof/harness/wait.ts';
import { run } from './queries.ts';

/** One test bed for all tests of a file, which starts the gateways that it needs. */
export const bed = await GatewayBed.start();
after(() => bed.stop());

/** A new connection through a gateway, which has run these statements. */
export const session = async (...statements: string[]) => run(await bed.connect(), ...statements);

/** @returns waits until a gateway has held a statement since this call */
export async function watchHolds(): Promise<() => Promise<void>> {
  const counts = async () => {
    const pages = await Promise.all(bed.gateways.map((_, index) => bed.metrics(index)));
    return pages.map((page) => /held_statements_total (\d+)/.exec(page)?.[1]).join();
  };
  const before = await counts();
  return () => waitFor('a held statement', async () => (await counts()) !== before);
}
