import { until } from '../../../common/async/wait.ts';
import { Stack } from '../../../drills/stack/stack.ts';
import { OwnStack } from '../../../drills/stack/temporary-stack.ts';
import { shardDirectory } from '../../../platform/local/shards/paths.ts';
import type { TestBed } from './test-bed.ts';

const SHARDS = 3;
const JOIN_MS = 300_000;

/** An empty installation with three shards. The first also runs the API. */
export const threeShards = (testBed: TestBed): Promise<readonly [Stack, ...Stack[]]> =>
  testBed.part('three shards', async () => {
    const { signal } = testBed;
    testBed.say(`starting a stack with ${SHARDS} shards`);
    const own = testBed.use(await OwnStack.create({ shards: SHARDS }));
    const first = await own.start(signal);
    const wait = { what: 'Adding the shards', timeoutMs: JOIN_MS, everyMs: 200, signal };
    const [, ...further] = await until(wait, async () => {
      const { shards = [] } = await first.status();
      return shards.filter(({ joined }) => joined).length === SHARDS ? shards : null;
    });
    return [
      first,
      ...(await Promise.all(
        further.map(({ shard }) => Stack.find(shardDirectory(own.dataDir, shard))),
      )),
    ];
  });
