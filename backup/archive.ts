import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  BinlogReader,
  GtidTally,
  holds,
  SLICE_BYTES,
  type Transaction,
} from '../common/binlog/reader.ts';
import {
  type GtidSet,
  contains,
  formatGtidSet,
  highest,
  parseGtidSet,
  subtract,
  union,
} from '../common/gtid/set.ts';
import {
  type BinlogFile,
  type Catalog,
  type Copy,
  type Section,
  dailyOf,
  gtidsOf,
  lastCommitOf,
  sectionOf,
} from './catalog.ts';

const CATALOG = 'archive.json';
const BINLOGS = 'binlogs';
const EXPIRED = 'expired';

/** What is uploaded of an archive's directory. */
export const UPLOADED = [CATALOG, BINLOGS] as const;

/** The name of a binlog in the directory, and in an upload of it. */
export const binlogPath = (name: string): string => `${BINLOGS}/${name}`;

/** What was written within so long before a power cut may not be on the disk, ms. */
const UNSURE_MS = 60_000;

/** A binlog that may still grow. */
interface Growing {
  readonly name: string;
  readonly reader: BinlogReader;
  readonly tally: GtidTally;
  from: number;
  to: number;
}

/**
 * The binlogs of one cluster in a directory, in the order in which they came. It accepts only
 * transactions that their sender has replayed: MySQL can log one that no applier can execute.
 */
export class Archive {
  readonly directory: string;
  #catalog: Catalog;
  #covered: GtidTally;
  #growing: Growing | undefined;
  /** How many streams have written here. */
  #streams: number;
  /** Files of an earlier process that have yet to be read again, in order. */
  #unsure: readonly string[];
  #isBehind = false;
  /** What an earlier process listed. Releases up to 0.3.0 also listed a sender's own transactions. */
  readonly #inherited: GtidSet;
  /** Nothing is read beyond this transaction until {@link cutAtOwn}. */
  #own: { readonly name: string; readonly transaction: Transaction } | undefined;

  private constructor(directory: string, catalog: Catalog) {
    this.directory = directory;
    this.#catalog = catalog;
    this.#streams = Math.max(0, ...this.#names.map((name) => Number.parseInt(name, 10)));
    const noted = catalog.sections.at(-1)?.files ?? [];
    this.#inherited = union(...noted.map(({ gtids }) => parseGtidSet(gtids)));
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
    this.look();
  }

  /** Files that are as they were noted. Others are read again, and cut where they are damaged. */
  #certain(files: readonly BinlogFile[]): readonly BinlogFile[] {
    const paths = files.map(({ name }) => this.#pathOf(name));
    const times = paths.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
    const end = Math.max(...times) - UNSURE_MS;
    const first = times.findIndex((time) => time > end);
    return first < 0 ? files : files.slice(0, first);
  }

  get #names(): readonly string[] {
    return readdirSync(join(this.directory, BINLOGS)).toSorted();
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

  /** What is known of the archive in a directory. */
  static read(directory: string): Catalog {
    return JSON.parse(readFileSync(join(directory, CATALOG), 'utf8')) as Catalog;
  }

  /**
   * Opens the archive of a directory, or begins one.
   * @param mysql version of the cluster's servers
   */
  static open(directory: string, mysql: string): Archive {
    mkdirSync(join(directory, BINLOGS), { recursive: true, mode: 0o700 });
    if (Archive.isIn(directory))
      return new Archive(directory, { ...Archive.read(directory), mysql });
    const cluster = randomUUID().slice(0, 8);
    const known = { format: 1, cluster, mysql, epoch: 0, undone: '' } as const;
    return new Archive(directory, { ...known, sections: [], copies: [] });
  }

  get catalog(): Catalog {
    return this.#catalog;
  }

  /** Whether the catalog still lacks files that an earlier process may have listed. */
  get isRecovering(): boolean {
    return this.#unsure.length > 0;
  }

  /** Everything that is in the binlogs of the last section, and before them. */
  get covered(): GtidSet {
    return this.#covered.set;
  }

  /**
   * Whether the archive lacks transactions in the middle. If they were streamed now, they would be
   * stored after later ones.
   * @param executed what a member has
   */
  hasHole(executed: GtidSet): boolean {
    const { covered } = this;
    return [...subtract(executed, covered)].some(
      ([uuid, [first]]) => first !== undefined && first.first < highest(covered, uuid),
    );
  }

  /** The binlogs that have something beyond a set, as absolute paths. */
  pathsBeyond(executed: GtidSet): readonly string[] {
    return (this.#catalog.sections.at(-1)?.files ?? [])
      .filter(({ gtids }) => !contains(executed, parseGtidSet(gtids)))
      .map(({ name }) => this.#pathOf(name));
  }

  /** Starts a new section: at the first backup, or after a gap in the binlogs. */
  begin(before: GtidSet, variant = ''): void {
    const { sections } = this.#catalog;
    const section: Section = { before: formatGtidSet(before), files: [], until: 0, variant };
    this.#catalog = { ...this.#catalog, sections: [...sections, section] };
    this.#covered = new GtidTally(before);
    this.#growing = undefined;
    // If this process were killed now, the next one would add new files to the old section.
    this.save();
  }

  /**
   * Ends a section where a file is gone, as after somebody has freed space, and begins another one
   * behind it.
   * @returns the names of such files
   */
  splitAtLost(): readonly string[] {
    const there = new Set(this.#names);
    const lost: string[] = [];
    const split = (section: Section): readonly Section[] => {
      const { files } = section;
      const at = files.findIndex(({ name }) => !there.has(name));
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

  /** Where the next stream writes to: the beginning of its files' paths. */
  nextPrefix(member: string): string {
    this.#streams += 1;
    return join(this.directory, BINLOGS, `${String(this.#streams).padStart(6, '0')}-${member}-`);
  }

  /**
   * Reads a slice of what the stream has added to the files since the last call, and lists it.
   * @returns whether there was anything
   * @throws Error when a file that this process has received is damaged
   */
  look(): boolean {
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
      // Empty files, and those that somebody has removed, are never read.
      if (!this.#isBehind) this.#unsure = [];
    } finally {
      this.#noteSection({ files: [...files.values()] });
      this.wasComplete(lastCommitOf([...files.values()]));
    }
    return isNew;
  }

  /**
   * Reads all that has arrived, without blocking the event loop.
   * @param mostMs it returns after so long, even if there is more
   * @returns whether there was anything
   */
  async catchUp(mostMs = Infinity): Promise<boolean> {
    const endMs = performance.now() + mostMs;
    const isNew = this.look();
    while (this.#isBehind && performance.now() < endMs) {
      await nextTurn();
      this.look();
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
   * Cuts off the end of a binlog that is damaged or half written. What is missing is streamed again.
   * @returns its size
   */
  #recover({ name, reader: { whole } }: Growing, size: number): number {
    this.#unsure = this.#unsure.slice(this.#unsure.indexOf(name) + 1);
    if (whole >= size) return size;
    // What follows it would be behind a gap.
    for (const later of this.#unsure) this.#expire(later);
    this.#unsure = [];
    truncateSync(this.#pathOf(name), whole);
    if (!contains(this.covered, this.#inherited)) this.#noteLoss();
    return whole;
  }

  /** Listed transactions are gone. The next read derives the time from those that are left. */
  #noteLoss(): void {
    this.#noteSection({ until: 0 });
  }

  /** Whether the stream has reached a transaction that originated on its sender. */
  get hasOwn(): boolean {
    return this.#own !== undefined;
  }

  /**
   * Removes the sender's own transaction and all that follows it. The stream must have ended.
   * @returns that transaction, which another member must supply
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
    for (const later of this.#names.filter((one) => one > name)) this.#expire(later);
  }

  /** Only moves it: deleting a day's binlogs would block the event loop. */
  #expire(name: string): void {
    mkdirSync(join(this.directory, EXPIRED), { recursive: true });
    const path = this.#pathOf(name);
    if (existsSync(path)) renameSync(path, join(this.directory, EXPIRED, name));
  }

  /** Frees the space of the binlogs that were removed from the archive. */
  deleteExpired(): Promise<void> {
    return rm(join(this.directory, EXPIRED), { recursive: true, force: true });
  }

  /** Notes that the archive had everything at a time. */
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

  /** Records the newest epoch of the cluster, and the transactions that a loss has undone. */
  note(known: Pick<Catalog, 'epoch' | 'undone'>): void {
    this.#catalog = { ...this.#catalog, ...known };
  }

  /** Replaces the list of copies, and removes binlogs that none of the daily ones needs. */
  setCopies(copies: readonly Copy[]): void {
    const [first] = dailyOf(copies);
    // No copy has what a loss has undone, and none needs it.
    const undone = parseGtidSet(this.#catalog.undone);
    const oldest: GtidSet =
      first === undefined ? new Map() : union(parseGtidSet(first.executed), undone);
    const isLast = (section: Section): boolean => section === this.#catalog.sections.at(-1);
    // Even without files, a section says until when its copy was current.
    const used = new Set(dailyOf(copies).map((copy) => sectionOf(this.#catalog, copy)));
    const sections = this.#catalog.sections.flatMap((section): readonly Section[] => {
      // The last file of all may still grow.
      const old = isLast(section) ? section.files.slice(0, -1) : section.files;
      const needed = old.findIndex(({ gtids }) => !contains(oldest, parseGtidSet(gtids)));
      const gone = needed < 0 ? old : old.slice(0, needed);
      for (const { name } of gone) this.#expire(name);
      const files = section.files.slice(gone.length);
      const before = formatGtidSet(subtract(gtidsOf({ ...section, files: gone }), undone));
      const isKept = files.length > 0 || isLast(section) || used.has(section);
      return isKept ? [{ ...section, before, files }] : [];
    });
    this.#catalog = { ...this.#catalog, copies, sections };
  }

  /** Writes the catalog beside the binlogs. */
  save(): void {
    const path = join(this.directory, CATALOG);
    const text = `${JSON.stringify(this.#catalog, undefined, 1)}\n`;
    writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
  }
}
