import type { HistoryEntry } from './entry.ts';

/** How many failovers a store keeps, and how many other entries. */
export const KEPT = { failovers: 200, others: 600 } as const;
/** The maximum size of an entry as JSON. All entries together fit in a ConfigMap, 1 MiB. */
export const ENTRY_BYTES = 1000;

/** Once this many similar events have been recorded within the window, further ones are counted. */
const REPEATS_LISTED = 5;
const REPEAT_WINDOW_MS = 30 * 60_000;

/** Similar events differ only in numbers, such as a PID. The number in `mysql-1` is part of a name. */
const likenessOf = ({ process, code, text }: HistoryEntry): string =>
  `${process} ${code} ${text.replaceAll(/(?<![\w-])\d+/g, '#')}`;

const firstAt = (entry: HistoryEntry): string => entry.repeated?.firstAt ?? entry.at;

/** Stays the same when an entry gets session counts, or counts another repetition. */
export const identityOf = (entry: HistoryEntry): string =>
  `${firstAt(entry)} ${entry.failover === undefined ? likenessOf(entry) : entry.code}`;

/** Orders entries from the oldest to the newest. */
export const byTime = (a: { readonly at: string }, b: { readonly at: string }): number =>
  Number(a.at > b.at) - Number(a.at < b.at);

/**
 * Adds events to a history, and applies its limits. Adding an event again changes nothing, except
 * that a failover's entry is replaced by its newer version.
 */
export function withEvents(
  stored: readonly HistoryEntry[],
  events: readonly HistoryEntry[],
): readonly HistoryEntry[] {
  const entries = [...stored];
  for (const event of events) add(entries, shortened(event));
  return bounded(entries);
}

function add(entries: HistoryEntry[], event: HistoryEntry): void {
  if (event.failover !== undefined) {
    const index = entries.findIndex(({ at, code }) => at === event.at && code === event.code);
    entries[index < 0 ? entries.length : index] = event;
    return;
  }
  const likeness = likenessOf(event);
  const similar = entries
    .filter((one) => one.code === event.code && likenessOf(one) === likeness)
    .sort(byTime);
  if (similar.some((one) => firstAt(one) <= event.at && event.at <= one.at)) return;
  const recent = similar.filter(
    ({ at }) => Date.parse(event.at) - Date.parse(at) < REPEAT_WINDOW_MS,
  );
  const last = recent.at(-1);
  const isLoop = recent.length >= REPEATS_LISTED || last?.repeated !== undefined;
  if (last === undefined || !isLoop || event.at < last.at) {
    entries.push(event);
    return;
  }
  const repeated = { count: (last.repeated?.count ?? 1) + 1, firstAt: firstAt(last) };
  entries[entries.indexOf(last)] = { ...event, repeated };
}

/** Room for the field `repeated`, which an entry can get later. */
const REPEATED_BYTES = 80;

function shortened(entry: HistoryEntry): HistoryEntry {
  const cut = (text: string): string => `${text.slice(0, text.length * 0.9 - 1).toWellFormed()}…`;
  const limit = ENTRY_BYTES - REPEATED_BYTES;
  let { text, failover } = entry;
  const current = (): HistoryEntry => ({ ...entry, text, ...(failover && { failover }) });
  while (Buffer.byteLength(JSON.stringify(current())) > limit && text.length > 1) {
    text = cut(text);
    if (failover !== undefined && failover.reason.length > text.length)
      failover = { ...failover, reason: cut(failover.reason) };
  }
  return current();
}

/**
 * Sorts a history and drops the entries that exceed its limits. Failovers have a quota of their own.
 * Otherwise the most frequent kind of event loses its oldest entry, so noise displaces only itself.
 */
export function bounded(entries: readonly HistoryEntry[]): readonly HistoryEntry[] {
  const sorted = entries.toSorted(byTime);
  const failovers = sorted.filter(({ code }) => code === 'FAILOVER');
  const others = sorted.filter(({ code }) => code !== 'FAILOVER');
  const kinds = [...Map.groupBy(others, ({ layer, code }) => `${layer} ${code}`).values()];
  const dropped = new Set<HistoryEntry | undefined>(failovers.slice(0, -KEPT.failovers));
  for (let excess = others.length - KEPT.others; excess > 0; excess -= 1)
    dropped.add(kinds.reduce((most, kind) => (kind.length > most.length ? kind : most)).shift());
  return sorted.filter((entry) => !dropped.has(entry));
}
