import { Problem } from '../../../common/errors/problem.ts';
import type { Operation } from '../operation.ts';
import { keyOf, subjectOf, type Databases } from './adapter.ts';
import { changeText } from './create.ts';
import {
  next,
  type CreateAction,
  type DatabasesRequest,
  type Placed,
  type Result,
  type Results,
} from './next.ts';
import { createOnShard, shardForAccount } from './placement.ts';

/**
 * The maintenance operation that creates databases and accounts. It reads the existing ones in
 * `act` rather than in `observe`, because only `act` holds the lock (see primary.ts) that prevents
 * concurrent changes.
 */
export const databases: Operation<DatabasesRequest, Results, CreateAction, Results> = {
  timeoutMs: 60_000,
  observe: ({ checkpoint }) => Promise.resolve(checkpoint),
  next,

  async act({ accounts }, { installation, save, signal }) {
    const length = await installation.shardCount();
    const shards = Array.from({ length }, (_, shard) => installation.shard(shard).databases);
    const results = accounts.map(
      async (one) => [keyOf(one), await create(shards, one, signal)] as const,
    );
    await save(Object.fromEntries(await Promise.all(results)));
  },
};

async function create(
  shards: readonly Databases[],
  wanted: Placed,
  signal: AbortSignal,
): Promise<Result> {
  try {
    const shard = wanted.shard ?? (await shardForAccount(shards, wanted, signal));
    return { text: changeText(wanted, await createOnShard(shards, shard, wanted, signal)) ?? '' };
  } catch (error) {
    signal.throwIfAborted();
    const { message } = error as Error;
    if (!wanted.isDeclared)
      return { text: message, code: error instanceof Problem ? error.code : 'FAILED' };
    const text = `The declared ${subjectOf(keyOf(wanted))} is not ready. ${message}`;
    return { text, code: 'DATABASE_COMMAND_FAILED' };
  }
}
