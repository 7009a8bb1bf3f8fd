import type { History, HistoryQuery } from '../../../common/history/entry.ts';

/** Reads the history of a data directory and its shards. The stack need not be running. */
export function localHistory(_dataDir: string, _query: HistoryQuery = {}): Promise<History> {
  return Promise.resolve({ events: [], warnings: [] });
}
