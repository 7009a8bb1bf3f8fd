import { intervalOf, type Source } from '../../decide/failover/commits.ts';
import { SessionEnded } from '../../errors.ts';
import { commitsIn, type Survey } from '../../tags/survey.ts';

/**
 * Builds an SQL expression that finds the transaction numbers of one server UUID and GTID tag in
 * `gtid_executed`. The result starts with those numbers, such as `1-42`, and may continue with
 * other tags. The expression uses string functions, because MySQL is slow to parse a GTID set with
 * thousands of tags. It is independent of the session's character set.
 */
export function commitsSql({ serverUuid, tag }: Source): string {
  const after = (text: string, separator: string): string =>
    `SUBSTRING_INDEX(CONCAT(_binary'${separator},', ${text}), _binary'${separator}', -1)`;
  const upToComma = (text: string): string => `SUBSTRING_INDEX(${text}, _binary',', 1)`;
  const ofServer = upToComma(after('CAST(@@global.gtid_executed AS BINARY)', serverUuid));
  return `CONVERT(LEFT(${upToComma(after(ofServer, `:${tag}:`))}, 64) USING ascii)`;
}

/**
 * Returns how many of a session's commits a member has. The session's GTIDs have their own tag, and
 * MySQL numbers each tag's GTIDs from 1 without gaps, so the highest number is the count.
 * @param text the value of {@link commitsSql}
 * @throws SessionEnded if the numbers are not consecutive
 */
export function parseCommits(text: unknown): number {
  if (text === '') return 0;
  const match = typeof text === 'string' ? /^1(?:-(\d{1,15}))?(?:$|:[a-z_])/.exec(text) : null;
  if (match === null) throw new SessionEnded('its GTIDs are not consecutive');
  return Number(match[1] ?? 1);
}

type Counted = Source & { readonly isWriter: boolean };

/**
 * Counts one session's commits on one member. A commit is counted once the gateway has received
 * MySQL's response and decided to forward that response to the client.
 */
export class CommitCount {
  value: number;
  /** False while the session may have commits that are not counted. */
  isExact = true;
  /**
   * For a read-write session without a GTID tag, the last GTID set that MySQL reported. Commits are
   * counted by tag, so `value` stays 0 for such a session.
   */
  lastUntagged: string | undefined;
  readonly source: Counted;
  readonly #initial: number;

  constructor(source: Counted, value: number) {
    this.source = source;
    this.value = value;
    this.#initial = value;
  }

  /** Whether the session itself has committed under this tag. */
  get hasGrown(): boolean {
    return this.value > this.#initial;
  }

  /**
   * Advances the commit count to include the GTIDs that MySQL reported in a response.
   * @returns false if those GTIDs do not continue the session's sequence of transaction numbers
   */
  add(gtids: string): boolean {
    if (this.source.tag === '') {
      if (!this.source.isWriter || !/^[\da-f-]{36}:[\d:-]+$/.test(gtids)) return false;
      this.lastUntagged = gtids;
      return true;
    }
    const interval = intervalOf(gtids, this.source);
    if (interval === undefined || interval.last < this.value) return false;
    if (this.isExact && interval.first > this.value + 1) return false;
    this.value = interval.last;
    this.isExact = true;
    return true;
  }
}

/**
 * Returns how many more commits later primaries have under a tag than the gateway has counted.
 * @param surveys of the old primary's immediate successor, and of the present primary. The lower
 * count applies, because a forced failover between the two may have lost commits
 * @throws SessionEnded if the commits cannot be counted
 */
export function beyond({ source, value }: CommitCount, surveys: readonly Survey[]): number {
  const counts = surveys.map((survey) => commitsIn(survey, source) ?? NaN);
  if (counts.includes(NaN)) throw new SessionEnded('its GTIDs are not consecutive');
  return Math.min(...counts) - value;
}
