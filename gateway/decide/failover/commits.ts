/** The server UUID and GTID tag that are common to all commits of one session on one member. */
export interface Source {
  readonly serverUuid: string;
  /** The session's GTID tag. Empty if the gateway does not count the session's commits. */
  readonly tag: string;
}

/** Consecutive transaction numbers, both inclusive. */
export interface Interval {
  readonly first: number;
  readonly last: number;
}

/**
 * Parses a GTID set. Returns undefined unless it is exactly one interval with the given server UUID
 * and tag.
 */
export function intervalOf(gtids: string, { serverUuid, tag }: Source): Interval | undefined {
  const prefix = `${serverUuid}:${tag}:`;
  if (!gtids.startsWith(prefix)) return undefined;
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(gtids.slice(prefix.length)) ?? [];
  const first = Number(from);
  const last = Number(to);
  return first >= 1 && first <= last && Number.isSafeInteger(last) ? { first, last } : undefined;
}
