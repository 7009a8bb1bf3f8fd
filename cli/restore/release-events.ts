import { onEachShard } from '../../common/deployment/each-shard.ts';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';

const REQUEST = { path: OPERATOR_API.releaseEvents, timeoutMs: 30_000 };

/** `holdfast resume --events`: lets the scheduled events of a restored installation run. */
export async function releaseEvents(where: Where): Promise<number> {
  const length = where.shard === undefined ? await platformAt(where).shards() : 1;
  const shards = await Array.fromAsync({ length }, (_, shard) => platformAt(where).shard(shard));
  return await onEachShard(shards, async (one) => {
    print((await (await stackAt(one)).sendToOperator(REQUEST)).text);
    return EXIT.ok;
  });
}
