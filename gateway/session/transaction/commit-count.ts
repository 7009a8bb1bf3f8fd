import { intervalOf, type Source } from '../../decide/commits.ts';
import { SessionEnded } from '../../errors.ts';

/**
 * An SQL expression for the text that follows a source's UUID and tag in `gtid_executed`, starting
 * with its intervals. It uses string functions, because MySQL is slow to parse a set with thousands
 * of tags.
 */
export function commitsSql({ serverUuid, tag }: Source): string {
  const after = (text: string, separator: string): string =>
    `SUBSTRING_INDEX(CONCAT('${separator},', ${text}), '${separator}', -1)`;
  const upToComma = (text: string): string => `SUBSTRING_INDEX(${text}, ',', 1)`;
  const ofServer = upToComma(after('CAST(@@global.gtid_executed AS BINARY)', serverUuid));
  return `CAST(LEFT(${upToComma(after(ofServer, `:${tag}:`))}, 64) AS CHAR)`;
}

/**
 * Parses how many transactions with a session's GTID tag a member has. MySQL numbers them without
 * gaps.
 * @param text the value of {@link commitsSql}
 * @throws SessionEnded
 */
export function parseCommits(text: unknown): number {
  if (text === '') return 0;
  const match = typeof text === 'string' ? /^1(?:-(\d{1,15}))?(?:$|:[a-z_])/.exec(text) : null;
  if (match === null) throw new SessionEnded('its GTIDs are not consecutive');
  return Number(match[1] ?? 1);
}

type Counted = Source & { readonly isWriter: boolean };

/**
 * Counts the commits of a session on one member whose responses the gateway has accepted for the
 * client.
 */
export class CommitCount {
  value: number;
  /** False while the session may have commits that are not counted. */
  isExact = true;
  /** For a writer without a tag, whose count stays 0: the last GTID set that was reported. */
  lastUntagged: string | undefined;
  readonly #source: Counted;

  constructor(source: Counted, value: number) {
    this.#source = source;
    this.value = value;
  }

  /** @returns false if the reported GTIDs do not continue the count */
  add(gtids: string): boolean {
    if (this.#source.tag === '') {
      if (!this.#source.isWriter || !/^[\da-f-]{36}:[\d:-]+$/.test(gtids)) return false;
      this.lastUntagged = gtids;
      return true;
    }
    const interval = intervalOf(gtids, this.#source);
    if (interval === undefined || interval.last < this.value) return false;
    if (this.isExact && interval.first > this.value + 1) return false;
    this.value = interval.last;
    this.isExact = true;
    return true;
  }
}
