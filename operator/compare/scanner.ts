import { columnsOf } from '../../common/servers/mysql/columns.ts';
import { fingerprintQuery } from '../../common/servers/mysql/fingerprints/row-fingerprint.ts';
import type { Access } from '../mysql/poller.ts';
import { errnoOf } from '../mysql/session.ts';
import type { ListedTable } from './listing.ts';
import { nextRange } from './ranges.ts';
import { Round, type Participants } from './round.ts';

/**
 * Snapshots are not read for longer, because they keep InnoDB from purging its undo log. The wait for
 * lagging replicas does not count, or it could leave time for only one range.
 */
const ROUND_MS = 10_000;
/** Ranges are sized to take about this long. */
const RANGE_MS = 200;
const FIRST_RANGE_ROWS = 1000;
const REREAD_PAUSE_MS = 50;

/** ER_BAD_DB_ERROR, ER_BAD_FIELD_ERROR, ER_NO_SUCH_TABLE and ER_TABLESPACE_DISCARDED. */
const MISSING = new Set([1049, 1054, 1146, 1814]);
const ER_TABLESPACE_DISCARDED = 1814;

/** The result of comparing one range of a table. */
export interface Scanned {
  /** The replicas whose rows are proven to differ from the primary's. */
  readonly differing: readonly string[];
  readonly rowCount: number;
  /** The condition for the rows that follow; undefined at the end of the table. */
  readonly rest: string | undefined;
  /** How long the members were busy reading. */
  readonly busyMs: number;
}

/** A range that has differed once. */
interface Mismatch {
  readonly table: ListedTable;
  readonly rows: string | undefined;
  /** The replicas on which it differed. */
  readonly suspects: readonly string[];
  /** When its first read began. */
  readonly began: number;
}

/** Compares tables range by range, and renews the snapshots as needed. */
export class Scanner {
  readonly #access: Access;
  #round: Round | undefined;
  #expiredAt = -Infinity;
  #size = FIRST_RANGE_ROWS;
  /** Each range of the current table has had at least half of the expected rows. */
  #isDense = true;

  constructor(access: Access) {
    this.#access = access;
  }

  /** Ends the snapshots. The next range is read from newer ones. */
  end(): void {
    this.#round?.end();
    this.#round = undefined;
  }

  /** Lets the current range finish, but reads the next from newer snapshots. */
  expire(): void {
    this.#expiredAt = this.#access.clock.now();
  }

  /** Ends the snapshots, unless they are still of use after this pause. */
  prepareFor(pauseMs: number): void {
    const ageMs = this.#access.clock.now() - (this.#round?.alignedAt ?? 0);
    if (ageMs + pauseMs > ROUND_MS) this.end();
  }

  /**
   * Compares the next range of a table.
   * @param from the `rest` of the previous range
   * @throws Error if the range could not be compared, as during DDL. It may be tried again
   */
  async scan(members: Participants, table: ListedTable, from?: string): Promise<Scanned> {
    try {
      return await this.#scan(members, table, from);
    } catch (error) {
      this.end();
      if (errnoOf(error) !== ER_TABLESPACE_DISCARDED) throw error;
      return { differing: [], rowCount: 0, rest: undefined, busyMs: 0 };
    }
  }

  async #scan(members: Participants, table: ListedTable, from?: string): Promise<Scanned> {
    const { clock } = this.#access;
    const round = this.#roundOf(members) ?? (await this.#begin(members));
    if (from === undefined) [this.#size, this.#isDense] = [FIRST_RANGE_ROWS, true];
    const began = clock.now();
    const reader = round.reader(members.primary.name);
    const next = { from, size: this.#size, isDense: this.#isDense && from !== undefined };
    const { rows, rest } = await nextRange(reader, table, next);
    const { differing: suspects, rowCount } = await compare(round, table, rows);
    const busyMs = clock.now() - began;
    this.#isDense &&= rowCount >= this.#size / 2;
    this.#size = Math.ceil(
      Math.max(1, Math.min(this.#size, rowCount)) * Math.min(RANGE_MS / busyMs, 8),
    );
    const differing = await this.#reread(round, { table, rows, suspects, began });
    if (differing.length === 0) return { differing, rowCount, rest, busyMs: clock.now() - began };
    // Snapshots do not hide all DDL, and one member may have run more of it than another. So only a
    // difference that remains while DDL is locked out counts.
    const guarded = await this.#begin(members, table.path);
    const confirmed = await compare(guarded, table, rows);
    await guarded.checkGuard();
    this.end();
    return { ...confirmed, rest, busyMs: clock.now() - began };
  }

  /**
   * Reads a range that differs again from the same snapshots, for at most as long as new ones would
   * take. Lagging replicas may have yet to run the primary's DDL. They would also make a guarded round
   * fail whenever more DDL follows, because it must not delay that DDL while they catch up.
   * @returns the replicas that never had the primary's rows
   */
  async #reread(
    round: Round,
    { table, rows, suspects, began }: Mismatch,
  ): Promise<readonly string[]> {
    const { clock } = this.#access;
    const { beganAt, alignedAt } = round;
    const deadline = Math.min(began + (alignedAt - beganAt), alignedAt + ROUND_MS);
    let remaining = suspects;
    while (remaining.length > 0 && clock.now() + REREAD_PAUSE_MS < deadline) {
      await clock.sleep(REREAD_PAUSE_MS);
      remaining = (await compare(round, table, rows, remaining)).differing;
    }
    return remaining;
  }

  #roundOf(members: Participants): Round | undefined {
    const names = ({ primary, replicas }: Participants): string =>
      [primary, ...replicas].map(({ name }) => name).join();
    const round = this.#round;
    const isUsable =
      round?.isOver === false &&
      round.beganAt > this.#expiredAt &&
      round.alignedAt > this.#access.clock.now() - ROUND_MS &&
      round.participants.areCurrent() &&
      names(round.participants) === names(members);
    return isUsable ? round : undefined;
  }

  async #begin(members: Participants, guarded?: string): Promise<Round> {
    this.end();
    const round = (this.#round = new Round(this.#access, members));
    await round.begin(guarded);
    return round;
  }
}

async function compare(
  round: Round,
  table: ListedTable,
  rows: string | undefined,
  replicas: readonly string[] = round.participants.replicas.map(({ name }) => name),
): Promise<Pick<Scanned, 'differing' | 'rowCount'>> {
  const { primary } = round.participants;
  const columns = await columnsOf(round.reader(primary.name), table);
  if (columns.length === 0) throw new Error('DDL has changed the table');
  const sql = fingerprintQuery(table, columns, { range: rows });
  const read = async (name: string): Promise<string> =>
    String((await round.reader(name).query(sql))[0]?.['fingerprint']);
  const missing = (error: unknown): string => {
    if (MISSING.has(errnoOf(error) ?? 0)) return 'missing';
    throw error;
  };
  const [expected, ...found] = await Promise.all([
    read(primary.name),
    ...replicas.map((name) => read(name).catch(missing)),
  ]);
  return {
    differing: replicas.filter((_, index) => found[index] !== expected),
    rowCount: Number.parseInt(expected),
  };
}
