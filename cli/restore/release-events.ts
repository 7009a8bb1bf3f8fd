import { EVENT_HOLD_TABLE } from '../../common/names.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { asRootOnPrimary } from '../../import/primary.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';
import { whereOf } from '../options/shard.ts';

const IS_HELD = `SELECT 1 FROM information_schema.tables
  WHERE CONCAT(table_schema, '.', table_name) = '${EVENT_HOLD_TABLE}'`;

/** `holdfast resume --events`: lets the scheduled events of a restored installation run. */
export async function releaseEvents(where: Where): Promise<number> {
  const count = where.shard === undefined ? await platformAt(where).shards() : 1;
  let wasHeld = false;
  for (let shard = 0; shard < count; shard += 1) {
    const cluster = await (await stackAt(whereOf(where, shard))).cluster();
    try {
      await asRootOnPrimary(cluster, async (root) => {
        if ((await root(IS_HELD)).length === 0) return;
        wasHeld = true;
        await root(`DROP TABLE IF EXISTS ${EVENT_HOLD_TABLE}`);
      });
    } finally {
      cluster.close();
    }
  }
  print(
    wasHeld
      ? 'Scheduled events are released. Those that are enabled resume within a few seconds.'
      : 'Scheduled events were not held.',
  );
  return EXIT.ok;
}
