import { Problem } from '../errors/problem.ts';
import { EXIT, print } from '../terminal/command.ts';

/**
 * Runs a command for each shard in turn, and prints a heading per shard if there are several.
 * @returns the first nonzero exit code
 * @throws Problem that names the failed shards, after all shards were attempted
 */
export async function onEachShard<T>(
  shards: readonly T[],
  run: (one: T, shard: number) => Promise<number>,
): Promise<number> {
  const [first] = shards;
  if (first !== undefined && shards.length === 1) return await run(first, 0);
  const failures: { readonly shard: number; readonly error: Problem }[] = [];
  const codes: number[] = [];
  for (const [shard, one] of shards.entries()) {
    print(`Shard ${shard}`);
    try {
      codes.push(await run(one, shard));
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      failures.push({ shard, error });
    }
  }
  const cause = failures[0]?.error;
  if (cause === undefined) return codes.find((code) => code !== EXIT.ok) ?? EXIT.ok;
  const lines = failures.map(({ shard, error }) => `Shard ${shard}: ${error.message}`);
  throw new Problem(lines.join('\n'), { code: cause.code, cause });
}
