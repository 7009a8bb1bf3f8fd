import type { GatewayBed } from '../../harness/gateway.ts';
import { asRoot, settle } from './cluster.ts';
import { readTables } from './databases.ts';

/**
 * Returns the databases whose tables differ between the members. Clients would see such a
 * difference after a failover.
 */
export async function divergentDatabases(
  bed: GatewayBed,
  databases: readonly string[],
): Promise<readonly string[]> {
  await settle(bed);
  const byMember = await Promise.all(
    bed.cluster.members.map((member) =>
      asRoot(member, async (root) => {
        const contents = [];
        for (const database of databases)
          contents.push(
            JSON.stringify(
              (await readTables(root, database)).map(({ name, rows }) => [name, rows]),
            ),
          );
        return contents;
      }),
    ),
  );
  return databases.filter((_, index) => new Set(byMember.map((all) => all[index])).size > 1);
}
