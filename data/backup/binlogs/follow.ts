import { setTimeout as sleep } from 'node:timers/promises';
import type { Transaction } from '../../../common/binlog/reader.ts';
import { Problem, saysDiskFull } from '../../../common/errors/problem.ts';
import {
  type GtidSet,
  abbreviateGtidSet,
  contains,
  formatGtidSet,
  ofServer,
  parseGtidSet,
  subtract,
  union,
} from '../../../common/gtid/set.ts';
import type { Pool } from '../../../common/mysql-client/connections/connections.ts';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { freeBytes, LEAST_FREE_BYTES } from '../../../common/system/directories.ts';
import type { Program } from '../../../common/system/run.ts';
import type { BackupEventCode } from '../events.ts';
import { type Access, type OpenMember, openMembers, poolOf } from '../members/members.ts';
import type { Archive } from './archive.ts';
import { PositionPublisher } from './publish.ts';
import { type ArchivePosition, replicaOf, sourcesFor, whyNoSource } from './sources.ts';
import { Stream } from './stream.ts';

/**
 * A lagging binlog stream that delivers nothing for this long is restarted. The timeout doubles
 * with each restart, because a large compressed transaction looks like a stall: nothing is written
 * until all of it has arrived.
 */
const BEHIND_MS = 20_000;
const BEHIND_MOST_MS = 640_000;
/**
 * How long the primary may lack an archived transaction. Within this time, the transaction may
 * still be committing on the primary. After that, a failover is assumed to have discarded the
 * transaction.
 */
const UNDONE_MS = 10_000;
/** How long the archive may lag behind the primary before a problem is reported. */
const INCOMPLETE_MS = 30_000;
/** How long shutdown waits for the last transactions to arrive. */
const LAST_MS = 2000;
/** The maximum time spent parsing a backlog of binlogs between two polls of the members. */
const PARSE_MS = 3000;

export interface FollowerOptions {
  readonly archive: Archive;
  readonly members: readonly MemberAddress[];
  readonly access: Access;
  readonly mysqlbinlog: Program | undefined;
  /** Archiving pauses while this returns a cause and its remedy. */
  readonly whyPaused?: () => string | undefined;
  /** Records an event for the log and the status. */
  readonly say: (code: BackupEventCode, text: string) => void;
}

/**
 * Continuously streams a member's binlogs into the backup archive. An up-to-date replica is
 * preferred as the source, because a replica's transactions exist on at least two members. The
 * primary also sends commits that a failover may discard.
 */
export class Follower {
  readonly #options: FollowerOptions;
  readonly #pools: readonly Pool[];
  readonly #publisher = new PositionPublisher();
  #open: readonly OpenMember[] = [];
  #stream: Stream | undefined;
  /** When the archive was last caught up, and when the stream last made progress (monotonic ms). */
  #completeAt = performance.now();
  #movedAt = 0;
  #patienceMs = BEHIND_MS;
  /** The primary's `gtid_executed` at the previous poll, and the time of that poll (Unix ms). */
  #polled: { readonly executed: GtidSet; readonly at: number } | undefined;
  /** The archived transactions that the primary lacks, and since when (monotonic ms). */
  #surplus = { set: '', since: 0 };
  /** The error output of the previous stream. */
  #lastError = '';
  readonly #cuts = new Map<string, Transaction>();
  #isInDoubt = false;
  /** The number of consecutive polls to which no member responded. */
  #failedPolls = 0;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#pools = options.members.map((member) => poolOf(member, options.access));
  }

  /**
   * The replica from which to take a full backup, or with which to compare one. Using a replica
   * keeps that load off the primary.
   * @throws Problem if no replica is available
   */
  get replica(): OpenMember {
    const replica = replicaOf(this.#open, this.#position.variant);
    if (replica !== undefined) return replica;
    throw new Problem(
      'A full backup needs a replica, and no replica is replicating from the primary. The ' +
        'backup is retried automatically.',
      { code: 'BACKUP_FAILED' },
    );
  }

  /** The members that were serving clients at the last poll. */
  get members(): readonly OpenMember[] {
    return this.#open;
  }

  /** False after two polls without a response. One such poll is normal during a failover. */
  get reachesMysql(): boolean {
    return this.#failedPolls < 2;
  }

  /** Whether the named member is a replica and the cluster has a primary. */
  isFollowing(name: string): boolean {
    return (
      this.#open.some(({ role }) => role === 'primary') &&
      this.#open.some(({ role, member }) => role === 'replica' && member.name === name)
    );
  }

  /** Whether the cluster has a primary and a replica. */
  get hasReplica(): boolean {
    return this.#options.members.some(({ name }) => this.isFollowing(name));
  }

  /** Whether the cluster has a primary and all other members are replicating. */
  get isWhole(): boolean {
    const isAll = this.#open.length === this.#options.members.length;
    return isAll && this.#open.some(({ role }) => role === 'primary');
  }

  /**
   * Whether a failover may have discarded archived transactions that the catalog does not yet list
   * as discarded.
   */
  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Explains why archiving is behind and how to fix it. Undefined while archiving is healthy. */
  get problem(): string | undefined {
    const ms = performance.now() - this.#completeAt;
    if (ms < INCOMPLETE_MS) return undefined;
    const { directory } = this.#options.archive;
    const pause = this.#options.whyPaused?.();
    if (pause !== undefined) return `Binary log archiving is paused because ${pause}`;
    if (saysDiskFull(this.#lastError) || this.#isDiskFull) {
      return (
        `Binary log archiving is paused because the disk of ${directory} is full. Free disk ` +
        'space. Archiving resumes automatically.'
      );
    }
    const [reason = 'see npx holdfast status'] = /[^\n]+$/.exec(this.#lastError) ?? [];
    return (
      `Binary log archiving has been behind the primary for ${Math.round(ms / 1000)} s: ` + reason
    );
  }

  /**
   * Whether archiving must pause for lack of disk space. The MySQL members may share this disk, so
   * the threshold leaves enough space for them to restart.
   */
  get #isDiskFull(): boolean {
    const { archive, whyPaused } = this.#options;
    return freeBytes(archive.directory) < LEAST_FREE_BYTES.later || whyPaused?.() !== undefined;
  }

  /**
   * Polls the members, parses the received binlogs, and restarts the stream if needed. Call this
   * periodically.
   */
  async poll(): Promise<void> {
    const { archive } = this.#options;
    const polledAt = Date.now();
    const before = archive.covered;
    let responses = 0;
    this.#open = await openMembers(this.#pools, () => (responses += 1));
    this.#failedPolls = responses === 0 ? this.#failedPolls + 1 : 0;
    if (await this.#readArrived()) this.#movedAt = performance.now();
    for (const name of archive.splitAtLost()) {
      this.#options.say(
        'BINLOG_ARCHIVE_GAP',
        `the archived binary log ${name} is missing, so its time range can no longer be ` +
          'restored; a new full backup will be taken unless a later one exists',
      );
    }
    const primary = this.#open.find(({ role }) => role === 'primary');
    // Compare the archive with the primary's GTID set from the previous poll, because newer
    // transactions may still be in flight.
    const { executed, at } = this.#polled ?? {};
    const isComplete = executed !== undefined && contains(archive.covered, executed);
    if (isComplete && at !== undefined) archive.wasComplete(at);
    // Without a primary there are no new writes, so the archive cannot lag.
    if (isComplete || primary === undefined) this.#completeAt = performance.now();
    if (isComplete) {
      this.#movedAt = performance.now();
      this.#patienceMs = BEHIND_MS;
    }
    this.#polled = primary === undefined ? undefined : { executed: primary.executed, at: polledAt };
    if (primary !== undefined) this.#compare(primary, before);
    await this.#keepStream();
    const open = new Set(this.#open.map(({ member }) => member.name));
    const pools = this.#pools.filter(({ member }) => open.has(member.name));
    await this.#publisher.publish(pools, archive.covered);
  }

  /**
   * Parses the received binlogs. A parse error stops the stream, because nothing after the corrupt
   * binlog can be archived.
   */
  async #readArrived(): Promise<boolean> {
    try {
      return await this.#options.archive.catchUp(PARSE_MS);
    } catch (error) {
      await this.#stream?.stop();
      throw error;
    }
  }

  /** Waits for the last transactions, and ends the stream. */
  async stop(): Promise<void> {
    const { archive } = this.#options;
    const until = performance.now() + LAST_MS;
    const polledAt = Date.now();
    const open = await openMembers(this.#pools);
    const last = union(...open.map(({ executed }) => executed));
    while (!contains(archive.covered, last) && performance.now() < until) {
      await sleep(50);
      await archive.catchUp(until - performance.now()).catch(() => undefined);
    }
    const hasPrimary = open.some(({ role }) => role === 'primary');
    if (hasPrimary && contains(archive.covered, last)) archive.wasComplete(polledAt);
    await this.#stream?.stop();
    for (const pool of this.#pools) pool.close();
  }

  /**
   * Records the primary's epoch in the archive. Also records which archived transactions the
   * primary lacks because a failover discarded them.
   */
  #compare({ epoch, executed, uuid }: OpenMember, archived: GtidSet): void {
    const { archive, say } = this.#options;
    const surplus = subtract(archived, executed);
    const set = formatGtidSet(surplus);
    const now = performance.now();
    if (set !== this.#surplus.set) this.#surplus = { set, since: now };
    const { catalog } = archive;
    const undone = now - this.#surplus.since >= UNDONE_MS ? set : catalog.undone;
    if (undone !== catalog.undone && undone !== '') {
      const shown = abbreviateGtidSet(parseGtidSet(undone));
      say(
        'BINLOG_TRANSACTIONS_DISCARDED',
        `a failover discarded the archived transactions ${shown}; restores will skip them`,
      );
    }
    // `surplus` holds the archived transactions that the primary lacks, which a failover may have
    // discarded. Two kinds are not in doubt: those already recorded as discarded, and those written
    // by the current primary, which may just be waiting for a replica's acknowledgment.
    this.#isInDoubt = !contains(union(parseGtidSet(undone), ofServer(surplus, uuid)), surplus);
    archive.note({ epoch: Math.max(epoch, catalog.epoch), undone });
  }

  async #keepStream(): Promise<void> {
    const stream = this.#stream;
    if (stream !== undefined && !this.#isOver(stream)) return;
    this.#lastError = stream?.ending ?? '';
    if (stream !== undefined && this.#isStalled) {
      this.#patienceMs = Math.min(this.#patienceMs * 2, BEHIND_MOST_MS);
    }
    await stream?.stop();
    await this.#options.archive.catchUp();
    const own = this.#options.archive.cutAtOwn();
    if (stream !== undefined && own !== undefined) this.#cuts.set(stream.member.name, own);
    this.#stream = this.#start(stream?.member.name);
  }

  get #isStalled(): boolean {
    return performance.now() - this.#movedAt > this.#patienceMs;
  }

  #isOver({ ending, member: { name } }: Stream): boolean {
    if (ending !== undefined || this.#isDiskFull || this.#isStalled) return true;
    if (this.#options.archive.hasOwn) return true;
    const isSource = (one: OpenMember): boolean => one.member.name === name;
    const source = this.#open.find(isSource);
    if (source !== undefined && source.variant !== this.#position.variant) return true;
    if (source !== undefined && !this.#options.archive.hasSettings(source.settings)) return true;
    // Stop streaming from the primary unless the archive needs binlogs that no replica can supply.
    // The stream's member is the primary if it was chosen to supply such binlogs, or was promoted
    // during the stream.
    return source?.role === 'primary' && !this.#sources.some(isSource);
  }

  get #position(): ArchivePosition {
    const { covered, catalog } = this.#options.archive;
    return { covered, variant: catalog.sections.at(-1)?.variant ?? '', cuts: this.#cuts };
  }

  get #sources(): readonly OpenMember[] {
    return sourcesFor(this.#position, this.#open);
  }

  #restartAt({ executed, variant }: OpenMember, reason: string): void {
    this.#options.archive.begin(executed, variant);
    this.#options.say(
      'BINLOG_ARCHIVE_GAP',
      `${reason}; archiving restarts with a new full backup, and the gap cannot be restored`,
    );
  }

  /**
   * Starts a binlog stream, if any member can supply the next transactions.
   * @param last the member whose stream has just ended; any other member is preferred
   */
  #start(last: string | undefined): Stream | undefined {
    const { archive, mysqlbinlog, access } = this.#options;
    const primary = this.#open.find(({ role }) => role === 'primary');
    const replica = replicaOf(this.#open, primary?.variant);
    if (replica === undefined || this.#isDiskFull) return undefined;
    if (archive.catalog.sections.length === 0) archive.begin(replica.executed, replica.variant);
    if (archive.hasHole(replica.executed)) {
      this.#restartAt(replica, 'the local binary log archive has a gap');
    }
    if (this.#sources.length === 0 && this.isWhole) {
      this.#restartAt(replica, whyNoSource(this.#position, this.#open));
    }
    const sources = this.#sources;
    const source = sources.find(({ member }) => member.name !== last) ?? sources[0];
    if (source === undefined) return undefined;
    const { member } = source;
    this.#movedAt = performance.now();
    archive.noteSettings(source.settings);
    const prefix = archive.nextPrefix(member.name);
    const isDiskFull = (): boolean => this.#isDiskFull;
    return new Stream({
      mysqlbinlog,
      member,
      access,
      without: archive.covered,
      prefix,
      isDiskFull,
    });
  }
}
