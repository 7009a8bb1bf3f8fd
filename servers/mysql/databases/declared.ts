import type { Declaration } from '../../../config/sections/databases.ts';
import { changeText } from './create.ts';
import type { DatabaseHome } from './home.ts';
import { createOnShard } from './placement.ts';

/**
 * Creates the declared databases. One that fails does not hold back the others.
 * @param homes by shard
 * @param report told each change
 * @returns a message for each database that failed, by its name
 * @throws the signal's reason
 */
export async function createDeclared(
  homes: readonly DatabaseHome[],
  declarations: readonly Declaration[],
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const failures = new Map<string, string>();
  const createAll = async ([shard, own]: [number, readonly Declaration[]]): Promise<void> => {
    for (const { name: database, user, requireTls } of own) {
      const wanted = { database, user, requireTls, isDeclared: true };
      try {
        const change = changeText(wanted, await createOnShard(homes, shard, wanted, signal));
        if (change !== undefined) report(change);
      } catch (error) {
        signal.throwIfAborted();
        failures.set(
          database,
          `The declared database ${database} is not ready. ${(error as Error).message}`,
        );
      }
    }
  };
  await Promise.all([...Map.groupBy(declarations, ({ shard = 0 }) => shard)].map(createAll));
  return failures;
}
