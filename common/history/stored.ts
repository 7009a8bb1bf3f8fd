import type { History, HistoryEntry, HistoryQuery } from './entry.ts';
import { byTime } from './retention.ts';

/** The content of one file or ConfigMap. */
export interface StoredHistory {
  readonly entries: readonly HistoryEntry[];
  /** The number of entries that cannot be read. */
  readonly damaged: number;
}

/**
 * Applies a change to a stored history, durably.
 * @returns the entries after the change
 */
export type UpdateHistory = (
  change: (stored: StoredHistory) => readonly HistoryEntry[],
) => Promise<readonly HistoryEntry[]>;

/** @returns undefined unless the text is an entry as JSON */
export function parseEntry(json: string): HistoryEntry | undefined {
  try {
    const entry = JSON.parse(json) as HistoryEntry;
    const { at, layer, process, code, text } = entry;
    const isWhole = [at, layer, process, code, text].every((field) => typeof field === 'string');
    return isWhole && !Number.isNaN(Date.parse(at)) ? entry : undefined;
  } catch {
    return undefined;
  }
}

/** Parses one entry per line, as a ConfigMap stores them. */
export function parseLines(text: string): StoredHistory {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const entries = lines.flatMap((line) => parseEntry(line) ?? []);
  return { entries, damaged: lines.length - entries.length };
}

/** A file or ConfigMap of an installation, with its content or the error from reading it. */
export interface HistoryPart {
  readonly name: string;
  readonly shard: number;
  readonly content: StoredHistory | Error;
}

/** Combines the parts of an installation's history, and selects the queried period. */
export function combine(parts: readonly HistoryPart[], { since }: HistoryQuery): History {
  const isSharded = parts.some(({ shard }) => shard > 0);
  const events = parts.flatMap(({ shard, content }) =>
    (content instanceof Error ? [] : content.entries)
      .filter(({ at }) => since === undefined || Date.parse(at) >= since)
      .map((entry) => (isSharded ? { ...entry, shard } : entry)),
  );
  const warnings = parts.flatMap(({ name, content }) => {
    if (content instanceof Error) return [`Reading ${name} failed: ${content.message}`];
    return content.damaged === 0 ? [] : [`Damaged entries skipped in ${name}: ${content.damaged}.`];
  });
  return { events: events.sort(byTime), warnings };
}
