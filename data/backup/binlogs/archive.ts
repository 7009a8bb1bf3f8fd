import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import {
  BinlogReader,
  GtidTally,
  holds,
  SLICE_BYTES,
  type Transaction,
} from '../../../common/binlog/reader.ts';
import {
  type GtidSet,
  contains,
  containsText,
  formatGtidSet,
  highest,
  parseGtidSet,
  parseUnion,
  subtract,
  union,
} from '../../../common/gtid/set.ts';
import {
  type BinlogFile,
  type Catalog,
  type Copy,
  type Section,
  filesOf,
  gtidsOf,
  lastCommitOf,
  mapFiles,
  parseCatalog,
} from '../repository/catalog.ts';
import { withCopies } from '../repository/expiry.ts';
import type { ReplaySettings } from '../restore/replay-settings.ts';

const CATALOG = 'archive.json';
const BINLOGS = 'binlogs';
const EXPIRED = 'expired';

/** The entries of the archive directory that are uploaded to the repository. */
export const UPLOADED = [CATALOG, BINLOGS] as const;

/** Returns a binlog's relative path, both in the archive directory and in an uploaded snapshot. */
export const binlogPath = (name: string): string => `${BINLOGS}/${name}`;

/** Orders binlog names by stream, and then by file. Both numbers can outgrow their six digits. */
const byArrival = (a: string, b: string): number =>
  Number.parseInt(a, 10) - Number.parseInt(b, 10) ||
  a.length - b.length ||
  Number(a > b) - Number(a < b);

const newCluster = (): string => randomUUID().slice(0, 8);

/** Data written within this period before a power failure may not have reached the disk. */
const UNSURE_MS = 60_000;

/** The parsing state of a binlog that may still be appended to. */
interface Growing {
  readonly name: string;
  readonly reader: BinlogReader;
  readonly tally: GtidTally;
  from: number;
  to: number;
}

/**
 * A directory of one cluster's binlogs, in the order in which they were received.
 * A primary can log a transaction that fails when replayed, which would break a restore. So the
 * archive accepts a transaction only from a replica, which has already replayed it successfully.
 */
export class Archive {
  readonly directory: string;
  #catalog: Catalog;
  #covered: GtidTally;
  #growing: Growing | undefined;
  /** The number of binlog streams that have written to this directory. */
  #streams: number;
  /** Files left by an earlier process that still have to be checked for corruption, in order. */
  #unsure: readonly string[];
  #isBehind = false;
  /**
   * The transactions that were already in the catalog when the archive was opened. They are exempt
   * from the rule that a transaction must come from a replica, because an archive can be older than
   * that rule (see common/upgrades/backup-catalog.ts).
   */
  readonly #inherited: GtidSet;
  /**
   * A transaction that was streamed from its originating member. The archive accepts only
   * transactions that a replica has applied, so parsing pauses until {@link cutAtOwn} removes this
   * transaction.
   */
  #own: { readonly name: string; readonly transaction: Transaction } | undefined;

  private constructor(directory: string, catalog: Catalog) {
    this.directory = directory;
    this.#catalog = catalog;
    this.#streams = Math.max(
      catalog.settingsChanges.at(-1)?.stream ?? 0,
      ...this.#names.map((name) => Number.parseInt(name, 10)),
      Number.parseInt(filesOf(catalog).at(-1)?.name ?? '0', 10),
    );
    const noted = catalog.sections.at(-1)?.files ?? [];
    this.#inherited = parseUnion(noted.map(({ gtids }) => gtids));
    const certain = this.#certain(noted);
    const short = noted.slice(certain.length).find(({ name, bytes }) => this.#sizeOf(name) < bytes);
    if (short !== undefined) this.#expireAfter(short.name);
    this.#noteSection({ files: certain });
    const { sections } = this.#catalog;
    const listed = new Set(sections.flatMap(({ files }) => files.map(({ name }) => name)));
    const section = sections.at(-1);
    this.#unsure = section === undefined ? [] : this.#names.filter((name) => !listed.has(name));
    this.#covered = new GtidTally(section === undefined ? new Map() : gtidsOf(section));
    if (short !== undefined) this.#noteLoss();
    this.poll();
  }

  /**
   * Returns the binlog files that are old enough to be safely on disk, even if the machine has lost
   * power since. The catalog's entries for these files can be trusted. Newer files are parsed
   * again, and truncated at any corruption.
   */
  #certain(files: readonly BinlogFile[]): readonly BinlogFile[] {
    const paths = files.map(({ name }) => this.#pathOf(name));
    const times = paths.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
    const end = Math.max(...times) - UNSURE_MS;
    const offloaded = files.findLastIndex(({ snapshot }) => snapshot !== undefined);
    const first = times.findIndex((time, index) => index > offloaded && time > end);
    return first < 0 ? files : files.slice(0, first);
  }

  get #names(): readonly string[] {
    return readdirSync(join(this.directory, BINLOGS)).toSorted(byArrival);
  }

  #sizeOf(name: string): number {
    return statSync(this.#pathOf(name), { throwIfNoEntry: false })?.size ?? 0;
  }

  #pathOf(name: string): string {
    return join(this.directory, BINLOGS, name);
  }

  /** Whether a directory has an archive. */
  static isIn(directory: string): boolean {
    return existsSync(join(directory, CATALOG));
  }

  /** Reads the catalog of the archive in a directory. */
  static read(directory: string): Catalog {
    return parseCatalog(readFileSync(join(directory, CATALOG), 'utf8'));
  }

  /**
   * Opens the archive in a directory, or creates an empty one.
   * @param mysql the MySQL version of the cluster
   */
  static open(directory: string, mysql: string): Archive {
    mkdirSync(join(directory, BINLOGS), { recursive: true, mode: 0o700 });
    if (Archive.isIn(directory))
      return new Archive(directory, { ...Archive.read(directory), mysql });
    const known = { format: 1, cluster: newCluster(), mysql, epoch: 0, undone: '' } as const;
    const history = { settingsChanges: [], installation: [], predecessors: [] };
    return new Archive(directory, { ...known, ...history, sections: [], copies: [] });
  }

  get catalog(): Catalog {
    return this.#catalog;
  }

  /** Whether files from an earlier process still have to be checked and added to the catalog. */
  get isRecovering(): boolean {
    return this.#unsure.length > 0;
  }

  /**
   * All transactions in or before the archive's last section (its latest gapless run of binlogs).
   */
  get covered(): GtidSet {
    return this.#covered.set;
  }

  /**
   * Whether the archive lacks one of a member's transactions, but has a later one. Streaming the
   * missing transaction now would store it out of order.
   * @param executed the member's `gtid_executed`
   */
  hasHole(executed: GtidSet): boolean {
    const { covered } = this;
    return [...subtract(executed, covered)].some(
      ([uuid, [first]]) => first !== undefined && first.first < highest(covered, uuid),
    );
  }

  /** Returns the absolute paths of the binlogs that contain transactions not in `executed`. */
  pathsBeyond(executed: GtidSet): readonly string[] {
    // No backup ever contains discarded transactions, and their binlog may be offloaded.
    const needless = union(executed, parseGtidSet(this.#catalog.undone));
    const has = ({ snapshot }: BinlogFile): GtidSet => (snapshot ? needless : executed);
    return (this.#catalog.sections.at(-1)?.files ?? [])
      .filter((file) => !containsText(has(file), file.gtids))
      .map(({ name }) => this.#pathOf(name));
  }

  /** Starts a new section (a gapless run of binlogs): at the first backup, or after a gap. */
  begin(before: GtidSet, variant = ''): void {
    const { sections } = this.#catalog;
    const section: Section = { before: formatGtidSet(before), files: [], until: 0, variant };
    this.#catalog = { ...this.#catalog, sections: [...sections, section] };
    this.#covered = new GtidTally(before);
    this.#growing = undefined;
    // Save the new section to the catalog file now. If this process crashed before saving, the next
    // backup process would add new binlogs to the previous section.
    this.save();
  }

  /**
   * Records a gap in the catalog for each binlog that no longer exists, for example because an
   * administrator deleted it to free disk space.
   * @returns the names of the missing files
   */
  splitAtLost(): readonly string[] {
    const there = new Set(this.#names);
    const lost: string[] = [];
    const split = (section: Section): readonly Section[] => {
      const { files } = section;
      const at = files.findIndex(({ name, snapshot }) => !snapshot && !there.has(name));
      if (at < 0) return [section];
      lost.push(files[at]?.name ?? '');
      const before = formatGtidSet(gtidsOf({ ...section, files: files.slice(0, at + 1) }));
      const until = lastCommitOf(files.slice(0, at));
      const rest = split({ ...section, before, files: files.slice(at + 1) });
      return [...(at === 0 ? [] : [{ ...section, files: files.slice(0, at), until }]), ...rest];
    };
    const sections = this.#catalog.sections.flatMap(split);
    if (lost.length > 0) this.#catalog = { ...this.#catalog, sections };
    return lost;
  }

  /** Whether these are the most recently recorded settings. */
  hasSettings(settings: ReplaySettings): boolean {
    return isDeepStrictEqual(settings, this.#catalog.settingsChanges.at(-1)?.settings);
  }

  /** Records the settings of the member that will send the next binlog stream. */
  noteSettings(settings: ReplaySettings): void {
    if (this.hasSettings(settings)) return;
    const { settingsChanges } = this.#catalog;
    const change = { stream: this.#streams + 1, settings };
    this.#catalog = { ...this.#catalog, settingsChanges: [...settingsChanges, change] };
    // Save now, because the stream's files would outlast a crash of this process.
    this.save();
  }

  /** Allocates the path prefix for the files of the next binlog stream. */
  nextPrefix(member: string): string {
    this.#streams += 1;
    return join(this.directory, BINLOGS, `${String(this.#streams).padStart(6, '0')}-${member}-`);
  }

  /**
   * Parses newly received binlog data, about SLICE_BYTES per call, and updates the catalog.
   * @returns whether there was new data
   * @throws Error if a file that this process received is corrupt
   */
  poll(): boolean {
    const { sections } = this.#catalog;
    const section = sections.at(-1);
    if (section === undefined) return false;
    let isNew = false;
    const before = sections.slice(0, -1).flatMap(({ files }) => files);
    const older = new Set(before.map(({ name }) => name));
    const files = new Map(section.files.map((file) => [file.name, file]));
    this.#isBehind = false;
    let budget = SLICE_BYTES;
    try {
      for (const name of this.#names) {
        if (this.hasOwn) break;
        const size = this.#sizeOf(name);
        const known = files.get(name)?.bytes ?? 0;
        if (older.has(name) || size === known) continue;
        this.#isBehind = budget <= 0;
        if (this.#isBehind) break;
        const file = this.#read(name, size);
        files.set(name, file);
        budget = this.#growing?.reader.hasMore ? 0 : budget - (file.bytes - known);
        [isNew, this.#isBehind] = [true, budget <= 0];
      }
      // Once parsing has caught up, every file has been checked for corruption. Clear the list of
      // unchecked files explicitly, because empty and deleted files are never parsed and would stay
      // on the list.
      if (!this.#isBehind) this.#unsure = [];
    } finally {
      this.#noteSection({ files: [...files.values()] });
      this.wasComplete(lastCommitOf([...files.values()]));
    }
    return isNew;
  }

  /**
   * Parses all received data, without blocking the event loop.
   * @param mostMs the time after which to return even if data remains
   * @returns whether there was new data
   */
  async catchUp(mostMs = Infinity): Promise<boolean> {
    const endMs = performance.now() + mostMs;
    const isNew = this.poll();
    while (this.#isBehind && performance.now() < endMs) {
      await nextTurn();
      this.poll();
    }
    return isNew;
  }

  #read(name: string, size: number): BinlogFile {
    if (this.#growing?.name !== name) {
      const reader = new BinlogReader(this.#pathOf(name));
      this.#growing = { name, reader, tally: new GtidTally(), from: 0, to: 0 };
    }
    const growing = this.#growing;
    const isUnsure = this.#unsure.includes(name);
    const { reader, tally } = growing;
    try {
      for (const transaction of reader.read(SLICE_BYTES)) {
        if (transaction.isOwn && !holds(this.#inherited, transaction)) {
          this.#own = { name, transaction };
          break;
        }
        tally.add(transaction);
        this.#covered.add(transaction);
        growing.from ||= transaction.committedAt;
        growing.to = Math.max(growing.to, transaction.committedAt);
      }
    } catch (error) {
      if (!isUnsure) throw error;
    }
    const end = isUnsure && !reader.hasMore && !this.hasOwn ? this.#recover(growing, size) : size;
    const bytes = this.#own?.transaction.from ?? (reader.hasMore ? reader.position : end);
    return { name, bytes, gtids: formatGtidSet(tally.set), from: growing.from, to: growing.to };
  }

  /**
   * Truncates a corrupt or partly written binlog after its last complete transaction. The missing
   * transactions are streamed again.
   * @returns the new size of the file
   */
  #recover({ name, reader: { whole } }: Growing, size: number): number {
    this.#unsure = this.#unsure.slice(this.#unsure.indexOf(name) + 1);
    if (whole >= size) return size;
    // Also discard the later binlog files, because the truncation leaves a gap before them.
    for (const later of this.#unsure) this.#expire(later);
    this.#unsure = [];
    truncateSync(this.#pathOf(name), whole);
    if (!contains(this.covered, this.#inherited)) this.#noteLoss();
    return whole;
  }

  /**
   * Resets the latest restorable time, after transactions listed in the catalog were lost. The next
   * call of {@link poll} recomputes that time from the remaining transactions.
   */
  #noteLoss(): void {
    this.#noteSection({ until: 0 });
  }

  /** Whether the stream has reached a transaction that originated on the sending member. */
  get hasOwn(): boolean {
    return this.#own !== undefined;
  }

  /**
   * Truncates the archive before the first transaction that the sending member wrote as a primary.
   * The archive accepts a transaction only from a member that applied it as a replica. Call this
   * method only after the binlog stream has ended.
   * @returns that transaction, which must be streamed again from another member
   */
  cutAtOwn(): Transaction | undefined {
    if (this.#own === undefined) return undefined;
    const { name, transaction } = this.#own;
    this.#expireAfter(name);
    if (this.#sizeOf(name) > transaction.from) truncateSync(this.#pathOf(name), transaction.from);
    this.#own = undefined;
    this.#growing = undefined;
    return transaction;
  }

  #expireAfter(name: string): void {
    for (const later of this.#names.filter((one) => byArrival(one, name) > 0)) this.#expire(later);
  }

  /**
   * Moves a binlog aside for later deletion. Deleting a day's binlogs would block the event loop.
   */
  #expire(name: string): void {
    mkdirSync(join(this.directory, EXPIRED), { recursive: true });
    const path = this.#pathOf(name);
    if (existsSync(path)) renameSync(path, join(this.directory, EXPIRED, name));
  }

  /** Frees the space of the binlogs that were removed from the archive. */
  deleteExpired(): Promise<void> {
    return rm(join(this.directory, EXPIRED), { recursive: true, force: true });
  }

  /** Records that the archive contains every transaction committed up to the given time. */
  wasComplete(at: number): void {
    this.#noteSection({ until: Math.max(at, this.#catalog.sections.at(-1)?.until ?? 0) });
  }

  #noteSection(changes: Partial<Section>): void {
    const { sections } = this.#catalog;
    const last = sections.at(-1);
    if (last === undefined) return;
    const changed = { ...last, ...changes };
    this.#catalog = { ...this.#catalog, sections: [...sections.slice(0, -1), changed] };
  }

  /** Records the cluster's latest epoch, its discarded transactions, its settings or its origin. */
  note(known: Partial<Omit<Catalog, 'cluster' | 'sections' | 'copies'>>): void {
    this.#catalog = { ...this.#catalog, ...known };
  }

  /** Replaces the list of full backups, and expires the binlogs that no daily backup needs. */
  setCopies(copies: readonly Copy[]): void {
    const before = filesOf(this.#catalog);
    this.#catalog = withCopies(this.#catalog, copies);
    const kept = new Set(filesOf(this.#catalog));
    for (const file of before) if (!kept.has(file)) this.#expire(file.name);
  }

  /** Whether {@link offload} would free space after an upload. */
  get canOffload(): boolean {
    return filesOf(this.#catalog)
      .slice(0, -1)
      .some(({ snapshot }) => snapshot === undefined);
  }

  /**
   * Deletes the local copies of the complete binlogs in an upload. They stay in the catalog, and
   * restorable. Call this only while no upload is running.
   * @param uploaded the catalog at the start of that upload
   */
  offload(uploaded: Catalog, snapshot: string): void {
    // The stream may still append to the newest binlog.
    const complete = filesOf(uploaded).slice(0, -1);
    const sizes = new Map(complete.map(({ name, bytes }) => [name, bytes]));
    this.#catalog = mapFiles(this.#catalog, (file) => {
      const isSame = sizes.get(file.name) === file.bytes && this.#sizeOf(file.name) === file.bytes;
      return isSame ? { snapshot, ...file } : file;
    });
    // Save first, so that the files do not count as lost after a crash.
    this.save();
    for (const file of filesOf(this.#catalog))
      if (file.snapshot !== undefined) rmSync(this.#pathOf(file.name), { force: true });
  }

  /** Treats the offloaded binlogs as lost, except for those in these snapshots. */
  keepOffloaded(snapshots: readonly string[]): void {
    const isKept = (id: string): boolean => snapshots.some((one) => one.startsWith(id));
    this.#catalog = mapFiles(this.#catalog, ({ snapshot, ...file }) =>
      snapshot !== undefined && isKept(snapshot) ? { ...file, snapshot } : file,
    );
  }

  /** Takes a new cluster ID, and leaves what the repository has under the old one to its owner. */
  fork(): void {
    this.#catalog = { ...this.#catalog, cluster: newCluster() };
    this.setCopies([]);
    this.keepOffloaded([]);
    this.save();
  }

  /** Writes the catalog beside the binlogs. */
  save(): void {
    const path = join(this.directory, CATALOG);
    const text = `${JSON.stringify(this.#catalog, undefined, 1)}\n`;
    writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
  }
}
