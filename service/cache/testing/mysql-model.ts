import type {
  MemberPool,
  Position,
  Results,
  Row,
  RunOptions,
} from '../../../common/mysql-client/index.ts';
import { gtidOf } from '../../../common/mysql-client/topology/position.ts';
import { TABLES } from '../../../common/names.ts';
import type { Change } from '../changes.ts';
import { type Rows, TRIGGERS, applied, someChange } from './properties.ts';
import { type VirtualTime, call } from './virtual-time.ts';

/** A bug that the model injects, to verify that the freshness check detects it. */
export type Weakness =
  | 'none'
  /** The cache never polls again for sequence numbers that were missing from the change feed. */
  | 'gaps are forgotten'
  /**
   * Injected bug: the cache reads the GTID position only after reading the change feed. The cache
   * then wrongly assumes that it has seen the writes that committed between the two reads.
   */
  | 'position only after the changes'
  /**
   * Injected bug: the cache reads the GTID position only before reading the change feed. Cached
   * responses that lack the changes committed between the two reads then wrongly count as fresh.
   */
  | 'position only before the changes'
  /**
   * Injected bug: when polling the change feed, the cache overlooks that a commit's rows can be
   * visible before its GTID is in `gtid_executed`. The cache then assigns those changes a GTID
   * position that is too early.
   */
  | 'commits under way are forgotten'
  /** A lagging replica reports that it has caught up. */
  | 'replicas do not wait'
  /**
   * An API process assumes that its primary is still current, although the process cannot reach any
   * other member to confirm that.
   */
  | 'deposed primaries are believed';

/** The table's state after one transaction. */
export interface State {
  /** The transaction's index in the history. */
  readonly index: number;
  readonly position: Position;
  readonly rows: Rows;
  /**
   * When the transaction entered `gtid_executed` and was acknowledged to its client. Its rows
   * become visible slightly earlier.
   */
  readonly executedAt: number;
}

/** The primary of one epoch, current or deposed. */
interface Term {
  readonly epoch: number;
  /**
   * The index of the first transaction that this primary lacks. Infinity for the current primary.
   */
  until: number;
  /** Whether this primary can no longer commit, because its replicas have disconnected. */
  isFenced: boolean;
}

interface FeedRow {
  /**
   * The change's sequence number in the feed table. It is 0 for an insert, because inserts are
   * found by row ID instead.
   */
  readonly number: number;
  readonly change: Change;
  /** The transaction's index in the history, or undefined while the transaction is open. */
  index: number | undefined;
}

export const REPLICAS = 2;
const READ_LIMIT = { deadlineMs: 2000 };
const serverUuidOf = (epoch: number): string => `server-of-${epoch}`;
const never = (): Promise<never> => new Promise(() => undefined);

/**
 * Models one table and its change feed on a primary, on lagging replicas, and on deposed primaries
 * that keep responding.
 */
export class MysqlModel {
  readonly history: State[];
  readonly #time: VirtualTime;
  readonly #weakness: Weakness;
  readonly #terms: Term[] = [{ epoch: 1, until: Infinity, isFenced: false }];
  readonly #replicated = Array.from({ length: REPLICAS }, () => 1);
  #feed: FeedRow[] = [];
  #lastId = 0;
  #lastNumber = 0;

  constructor(time: VirtualTime, weakness: Weakness) {
    this.#time = time;
    this.#weakness = weakness;
    const position = { epoch: 1, serverUuid: serverUuidOf(1), n: 1 };
    this.history = [{ index: 0, position, rows: new Map(), executedAt: 0 }];
    for (const index of this.#replicated.keys()) this.#replicate(index);
  }

  /** The epoch of the member that can commit; undefined while there is none. */
  get epoch(): number | undefined {
    const last = this.#terms.at(-1);
    return last?.isFenced === false ? last.epoch : undefined;
  }

  /**
   * Starts a simulated transaction that changes one row. The transaction takes its sequence number
   * in the change feed immediately, but commits only after a delay, if at all.
   * @returns the table's state once the commit is acknowledged. Never settles if the transaction is
   * lost
   */
  write(client: string): Promise<State> {
    const term = this.#terms.at(-1) as Term;
    if (term.isFenced) return never();
    const change = this.#someChange();
    if (change === undefined) return never();
    const isNew = change.from === undefined;
    if (!isNew) this.#lastNumber += 1;
    const row: FeedRow = { number: isNew ? 0 : this.#lastNumber, change, index: undefined };
    this.#feed.push(row);
    const act = (): Promise<State> =>
      new Promise((resolve) => {
        this.#time.after(this.#duration(), () => {
          if (term.isFenced) return;
          if (this.#time.random() < 0.1) this.#feed = this.#feed.filter((other) => other !== row);
          else {
            const state = this.#commit(term.epoch, row);
            this.#time.after(state.executedAt - this.#time.now(), () => resolve(state));
          }
        });
      });
    return call(this.#time, { owner: client, act, timeoutMs: 60_000 });
  }

  /** Fences the primary, and promotes a replica shortly afterward. */
  failover(): void {
    const old = this.#terms.at(-1) as Term;
    if (old.isFenced) return;
    old.isFenced = true;
    this.#time.after(20 + this.#time.random() * 300, () => {
      old.until = this.history.length;
      // The new primary reuses the sequence numbers of unacknowledged transactions.
      this.#feed = this.#feed.filter(({ index }) => index !== undefined);
      this.#lastNumber = Math.max(0, ...this.#feed.map(({ number }) => number));
      this.#lastId = Math.max(0, ...this.#feed.map(({ change: { id } }) => id));
      this.#terms.push({ epoch: old.epoch + 1, until: Infinity, isFenced: false });
      const serverUuid = serverUuidOf(old.epoch + 1);
      this.#push({ epoch: old.epoch + 1, serverUuid, n: 1 }, this.#last().rows);
    });
  }

  /** Returns a process's connection pool for the primary of an epoch. */
  primaryPool(process: string, epoch: number, isCut: () => boolean): MemberPool {
    const term = this.#terms.find((one) => one.epoch === epoch) as Term;
    const length = (): number => Math.min(term.until, this.history.length);
    return this.#pool(process, `primary of ${epoch}`, isCut, length);
  }

  replicaPool(process: string, index: number, isCut: () => boolean): MemberPool {
    return this.#pool(process, `replica ${index}`, isCut, () => this.#replicated[index] ?? 0);
  }

  /** @param length returns the number of transactions that the member currently has */
  #pool(process: string, name: string, isCut: () => boolean, length: () => number): MemberPool {
    const run = (
      sql: string,
      values: readonly unknown[],
      { deadlineMs }: RunOptions,
    ): Promise<Results> => {
      const act = async (): Promise<Results> => {
        if (isCut()) return never();
        if (sql === 'SELECT page') return sets([[{ state: this.history[length() - 1] }]]);
        if (sql.startsWith('SELECT WAIT_FOR'))
          return sets(await this.#page(String(values[0]), length));
        if (sql.startsWith('SELECT @@server_uuid'))
          return sets(await this.#changes(sql, values as number[], length));
        if (sql.startsWith('SELECT SERVICE_STATE')) return sets([[this.#receiver()]]);
        if (sql.startsWith('SET TRANSACTION')) return sets([this.#open(sql, values as number[])]);
        return sets([]);
      };
      return call(this.#time, { owner: process, act, timeoutMs: deadlineMs });
    };
    const send = (sql: string, values: readonly unknown[] = []) => run(sql, values, READ_LIMIT);
    const session = { send };
    return { member: { name, host: name, port: 1 }, run, lend: (_, work) => work(session) };
  }

  /** Lets other transactions commit between the statements of one packet. */
  #pause(): Promise<void> {
    return new Promise((resolve) => this.#time.after(this.#time.random() * 3, resolve));
  }

  async #page(gtid: string, length: () => number): Promise<Row[][]> {
    const wanted = this.history.findIndex(({ position }) => gtidOf(position) === gtid);
    const until = this.#time.now() + 100;
    const isMissing = (): boolean => this.#executed(length()) <= wanted;
    while (isMissing() && this.#time.now() < until) await this.#pause();
    const isLate = isMissing() && this.#weakness !== 'replicas do not wait' ? 1 : 0;
    const position = this.#position(length());
    await this.#pause();
    return [[{ ...position, isLate }], [{ state: this.history[length() - 1] }]];
  }

  /**
   * Emulates a poll of the change feed, which reads the GTID position, then new feed entries and
   * new rows, and then the position again.
   */
  async #changes(sql: string, values: readonly number[], length: () => number): Promise<Row[][]> {
    const before = this.#position(length());
    const responses: Row[][] = [];
    let at = 0;
    for (const select of sql.split(';').slice(1, -3)) {
      await this.#pause();
      const count = select.split('?').length - 1;
      const [last = 0, ...gaps] = values.slice(at, (at += count));
      const found = select.includes(TABLES.change) ? this.#fed(length()) : this.#created(length());
      responses.push(
        found
          .filter(({ number }) => number > last || this.#isInGap(number, gaps))
          .toSorted((one, other) => other.number - one.number),
      );
    }
    await this.#pause();
    const committing = this.history.slice(this.#executed(length()), length());
    const owned = committing.map(({ position: { n } }) => `server:${n}#7`).join();
    await this.#pause();
    const after = this.#position(length());
    const is = (weakness: Weakness): boolean => this.#weakness === weakness;
    const isForgotten =
      is('position only before the changes') || is('commits under way are forgotten');
    return [
      [is('position only after the changes') ? after : before],
      ...responses,
      TRIGGERS,
      [{ owned: isForgotten ? '' : owned }],
      [is('position only before the changes') ? before : after],
    ];
  }

  #isInGap(number: number, gaps: readonly number[]): boolean {
    return (
      this.#weakness !== 'gaps are forgotten' &&
      gaps.some((from, at) => at % 2 === 0 && number >= from && number <= (gaps[at + 1] ?? 0))
    );
  }

  /** The rows of the feed table: all committed changes except inserts. */
  #fed(length: number): (Row & { readonly number: number })[] {
    return this.#feed
      .filter(({ index, number }) => number > 0 && index !== undefined && index < length)
      .map(({ number, change: { table, id, from = null, to = null } }) => ({
        number,
        table_name: table,
        id,
        was: from,
        becomes: to,
      }));
  }

  #created(length: number): (Row & { readonly number: number })[] {
    return [...(this.history[length - 1] as State).rows].map(([id, order]) => ({
      number: id,
      table_name: 'property',
      id,
      was: null,
      becomes: order,
    }));
  }

  /**
   * A replica's replication status: disconnected while the primary is fenced, and otherwise
   * connected to the current primary.
   */
  #receiver(): Row {
    const { epoch, isFenced } = this.#terms.at(-1) as Term;
    return { state: isFenced ? 'OFF' : 'ON', source: serverUuidOf(epoch) };
  }

  #open(sql: string, gaps: readonly number[]): Row[] {
    const numberOf = ({ number, change: { id } }: FeedRow): number =>
      sql.includes(TABLES.change) ? number : id;
    const isOpen = (from: number, to: number): boolean =>
      this.#feed.some((row) => numberOf(row) >= from && numberOf(row) <= to);
    return gaps.flatMap((from, at) =>
      at % 2 === 0 ? [{ is_open: isOpen(from, gaps[at + 1] ?? 0) ? 1 : 0 }] : [],
    );
  }

  /** Counts how many of a member's first `length` transactions are already in `gtid_executed`. */
  #executed(length: number): number {
    const now = this.#time.now();
    return (
      this.history.findLastIndex(({ executedAt }, index) => index < length && executedAt <= now) + 1
    );
  }

  #position(length: number): Row {
    const { position } = this.history[this.#executed(length) - 1] as State;
    const { serverUuid, n } = position;
    return { serverUuid, executed: `${serverUuid}:1-${n}`, barred: 0 };
  }

  #commit(epoch: number, row: FeedRow): State {
    row.index = this.history.length;
    const { position, rows } = this.#last();
    return this.#push({ ...position, epoch, n: position.n + 1 }, applied(rows, row.change));
  }

  #push(position: Position, rows: Rows): State {
    // Delay the update of `gtid_executed`, occasionally by up to 50 ms, as if its thread waited for
    // a CPU.
    const lateMs = this.#time.random() * (this.#time.random() < 0.9 ? 1 : 50);
    const executedAt = Math.max(this.#last().executedAt, this.#time.now() + lateMs);
    const state = { index: this.history.length, position, rows, executedAt };
    this.history.push(state);
    return state;
  }

  #last(): State {
    return this.history.at(-1) as State;
  }

  /** Returns a random change, or undefined if an open transaction has locked its row. */
  #someChange(): Change | undefined {
    this.#lastId += 1;
    const change = someChange(this.#last().rows, this.#lastId, this.#time.random);
    const isLocked = this.#feed.some(
      (row) => row.index === undefined && row.change.id === change.id,
    );
    return isLocked ? undefined : change;
  }

  /** A random delay until COMMIT, in milliseconds. Rare long ones model interactive sessions. */
  #duration(): number {
    const chance = this.#time.random();
    if (chance < 0.8) return this.#time.random() * 5;
    return chance < 0.98 ? this.#time.random() * 200 : this.#time.random() * 15_000;
  }

  /** Lets a replica catch up repeatedly, usually with a short lag and sometimes with a long one. */
  #replicate(index: number): void {
    const lagMs = this.#time.random() < 0.8 ? 20 : 1000;
    this.#time.after(this.#time.random() * lagMs, () => {
      this.#replicated[index] = this.history.length;
      this.#replicate(index);
    });
  }
}

const sets = (all: readonly (readonly Row[])[]): Results => ({ sets: all, affectedRows: 0 });
