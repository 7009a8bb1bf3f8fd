import { setTimeout as sleep } from 'node:timers/promises';
import type { Transaction } from '../common/binlog/reader.ts';
import { Problem, saysDiskFull } from '../common/errors/problem.ts';
import {
  type GtidSet,
  abbreviateGtidSet,
  contains,
  formatGtidSet,
  ofServer,
  parseGtidSet,
  subtract,
  union,
} from '../common/gtid/set.ts';
import type { MemberAddress } from '../common/mysql/members.ts';
import { freeBytes, LEAST_FREE_BYTES } from '../common/system/directories.ts';
import type { Program } from '../common/system/run.ts';
import type { Pool } from '../mysql-client/connections.ts';
import type { Archive } from './archive.ts';
import type { BackupEventCode } from './events.ts';
import { type Access, type OpenMember, openMembers, poolOf } from './members.ts';
import { type ArchivePosition, replicaOf, sourcesFor, whyNoSource } from './sources.ts';
import { Stream } from './stream.ts';

/**
 * A stream that brings nothing of what its member has for so long is replaced, ms. The next one
 * gets twice as long: a compressed transaction is written only once all of it has arrived.
 */
const BEHIND_MS = 20_000;
const BEHIND_MOST_MS = 640_000;
/** What the primary still lacks after so long was undone, and does not just wait there, ms. */
const UNDONE_MS = 10_000;
/** The archive may lack something for so long before a person is told, ms. */
const INCOMPLETE_MS = 30_000;
/** At the end the last transactions may take so long to arrive, ms. */
const LAST_MS = 2000;
/** A backlog of binlogs is parsed for so long between two polls of the members, ms. */
const PARSE_MS = 3000;

/** What {@link Follower} needs. */
export interface FollowerOptions {
  readonly archive: Archive;
  readonly members: readonly MemberAddress[];
  readonly access: Access;
  readonly mysqlbinlog: Program;
  /** Notes something for people. */
  readonly say: (code: BackupEventCode, text: string) => void;
}

/**
 * Keeps a stream from a replica into the archive, whoever that is at the moment. A replica has only
 * what at least two members have; a primary also sends commits that a failover may undo.
 */
export class Follower {
  readonly #options: FollowerOptions;
  readonly #pools: readonly Pool[];
  #open: readonly OpenMember[] = [];
  #stream: Stream | undefined;
  /** When the archive last had everything, and when the stream last got on; monotonic, ms. */
  #completeAt = performance.now();
  #movedAt = 0;
  #patienceMs = BEHIND_MS;
  /** What the primary had at the last look, and when that was, ms since 1970. */
  #polled: { readonly executed: GtidSet; readonly at: number } | undefined;
  /** What the archive has and the primary lacks, and since when; monotonic, ms. */
  #surplus = { set: '', since: 0 };
  /** What the last stream said when it ended. */
  #lastError = '';
  readonly #cuts = new Map<string, Transaction>();
  #isInDoubt = false;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#pools = options.members.map((member) => poolOf(member, options.access));
  }

  /**
   * The replica to copy, or to compare with; the primary has enough to do.
   * @throws Problem while there is none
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

  /** The members that served at the last look. */
  get members(): readonly OpenMember[] {
    return this.#open;
  }

  /** Whether a member is a replica, and there is a primary. */
  isFollowing(name: string): boolean {
    return (
      this.#open.some(({ role }) => role === 'primary') &&
      this.#open.some(({ role, member }) => role === 'replica' && member.name === name)
    );
  }

  /** Whether one is the primary and all others follow. */
  get isWhole(): boolean {
    const isAll = this.#open.length === this.#options.members.length;
    return isAll && this.#open.some(({ role }) => role === 'primary');
  }

  /** Whether a failover may have undone archived transactions that a restore would not skip yet. */
  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Why the archive lacks something, and what to do; undefined while all is well. */
  get problem(): string | undefined {
    const ms = performance.now() - this.#completeAt;
    if (ms < INCOMPLETE_MS) return undefined;
    const { directory } = this.#options.archive;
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

  /** The members may have their data on the same disk. Enough is left for them to start again. */
  get #isDiskFull(): boolean {
    return freeBytes(this.#options.archive.directory) < LEAST_FREE_BYTES.later;
  }

  /** Looks at the members and at what has arrived, and sees to the stream. To be called often. */
  async look(): Promise<void> {
    const { archive } = this.#options;
    const polledAt = Date.now();
    const before = archive.covered;
    this.#open = await openMembers(this.#pools);
    if (await this.#readArrived()) this.#movedAt = performance.now();
    for (const name of archive.splitAtLost()) {
      this.#options.say(
        'BINLOG_ARCHIVE_GAP',
        `the archived binary log ${name} is missing, so its time range can no longer be ` +
          'restored; a new full backup will be taken unless a later one exists',
      );
    }
    const primary = this.#open.find(({ role }) => role === 'primary');
    // What the primary had at the last look: the newest may still be on its way.
    const { executed, at } = this.#polled ?? {};
    const isComplete = executed !== undefined && contains(archive.covered, executed);
    if (isComplete && at !== undefined) archive.wasComplete(at);
    // Without a primary nothing is written that could be missing.
    if (isComplete || primary === undefined) this.#completeAt = performance.now();
    if (isComplete) {
      this.#movedAt = performance.now();
      this.#patienceMs = BEHIND_MS;
    }
    this.#polled = primary === undefined ? undefined : { executed: primary.executed, at: polledAt };
    if (primary !== undefined) this.#compare(primary, before);
    await this.#keepStream();
  }

  /** Nothing is archived after a binlog that cannot be parsed, so nothing more is downloaded. */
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

  /** Notes the epoch, and what a failover has undone: only the archive has that. */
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
    // The primary's own commits may only be waiting for their acknowledgment.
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
    // It was promoted, or the replicas lacked binlogs that the archive has by now.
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

  /** @param last whose stream has just ended: another comes first */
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
