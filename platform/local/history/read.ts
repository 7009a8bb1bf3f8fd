import { stat } from 'node:fs/promises';
import { Problem } from '../../../common/errors/problem.ts';
import type { History, HistoryQuery } from '../../../common/history/entry.ts';
import { readHistoryFile } from '../../../common/history/file.ts';
import { combine, type StoredHistory } from '../../../common/history/stored.ts';
import { shardDirectories } from '../shards/paths.ts';
import { isDataDirectory } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';

/** A file's modification time is coarse, so it reveals further changes only after this time, ms. */
const SETTLED_MS = 100;

const cache = new Map<string, { readonly version: string; readonly content: StoredHistory }>();

/** Reads a history file, unless it is unchanged: the status and the dashboard poll it. */
export async function storedHistory(path: string): Promise<StoredHistory> {
  const file = await stat(path).catch(() => undefined);
  const version = `${file?.ino} ${file?.size} ${file?.ctimeMs}`;
  const cached = cache.get(path);
  if (cached?.version === version) return cached.content;
  const isSettled = file !== undefined && Date.now() - file.ctimeMs > SETTLED_MS;
  const content = await readHistoryFile(path);
  if (isSettled) cache.set(path, { version, content });
  return content;
}

/**
 * Reads the history of a data directory and its shards. The stack need not be running.
 * @throws Problem if it is not a data directory
 */
export async function localHistory(dataDir: string, query: HistoryQuery = {}): Promise<History> {
  if (!isDataDirectory(dataDir))
    throw new Problem(
      `There is no history in ${dataDir}: holdfast has not been started with this data ` +
        'directory. Check --data.',
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  const files = shardDirectories(dataDir).flatMap((directory, shard) =>
    Object.values(pathsIn(directory).history).map((name) => ({ name, shard })),
  );
  const parts = files.map(async ({ name, shard }) => {
    return { name, shard, content: await storedHistory(name).catch((error: Error) => error) };
  });
  return combine(await Promise.all(parts), query);
}
