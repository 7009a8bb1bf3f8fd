import { Changes } from '../../common/async/changes.ts';
import type { HistoryEntry } from '../../common/history/entry.ts';
import { RETRYABLE } from '../../common/mysql/retryable-errors.ts';
import { forTask, type Context } from '../act/context.ts';
import { markDifference } from '../act/repair/mark-difference.ts';
import type { ReachableMember } from '../decide/observation.ts';
import { counted, printable } from '../diagnose/text.ts';
import type { Access } from '../mysql/poller.ts';
import { errnoOf } from '../mysql/session.ts';
import { Lister } from './lister.ts';
import type { Eligibility } from './participants.ts';
import type { Task } from './pending.ts';
import { Scanner } from './scanner.ts';
import { StandbyComparison } from './standby.ts';

const INTERVAL_MS = 24 * 3_600_000;
/** An operator that has just become active lets the cluster settle before it compares all data. */
const SETTLE_MS = 600_000;
const IDLE_MS = 1000;
/** In the background, each range is followed by a pause of this many times its duration. */
const PAUSE_FACTOR = { rebuilt: 9, regular: 24 } as const;
/** The comparison runs at full speed for this long after each request of a waiting command. */
const HURRY_MS = 30_000;
const LONGEST_BACKOFF_MS = 60_000;
/** The last comparison in the history may have missed the DDL of this period before its end. */
const OVERLAP_MS = 60_000;
const ER_BAD_FIELD_ERROR = 1054;

const kindOf = ({ isRebuilt }: Task): keyof typeof PAUSE_FACTOR =>
  isRebuilt ? 'rebuilt' : 'regular';

/** A comparison of all tables. Its times are Unix milliseconds. */
export interface FullComparison {
  readonly startedAt: number;
  readonly tables: number;
  rows: number;
  /** For each replica that differed, the table. */
  readonly differences: Map<string, string>;
  isComplete: boolean;
  /** Follows the members' comparison, but only for `holdfast verify`. */
  standby?: StandbyComparison;
}

export interface ComparerOptions {
  readonly context: Context;
  readonly access: Access;
  readonly eligibility: Eligibility;
  /** Reads the durable history, which tells what earlier operators have compared. */
  readonly recall: () => Promise<readonly HistoryEntry[]>;
}

/** Compares the replicas' rows with the primary's: a table after its rebuild, and all data daily. */
export class Comparer {
  readonly lister: Lister;
  /** The running or last comparison of all tables by this operator. */
  full: FullComparison | undefined;
  /** When all members were last found equal in all tables, in Unix milliseconds. */
  verifiedAt: number | undefined;
  /** Since when this operator has been active, in Unix milliseconds. */
  activeSince = Date.now();
  /** Why the last attempt failed; undefined after a success. */
  problem: string | undefined;
  readonly #options: ComparerOptions;
  readonly #scanner: Scanner;
  readonly #changes = new Changes();
  #term: number | undefined;
  readonly #hurryUntil = { rebuilt: -Infinity, regular: -Infinity };
  #current: Task | undefined;
  /** The rebuilt tables that were compared since the last event. */
  #rebuilt = new Set<string>();

  constructor(options: ComparerOptions) {
    this.#options = options;
    this.#scanner = new Scanner(options.access);
    this.lister = new Lister(options.context, options.access, () => this.#renew());
  }

  /** Runs until the signal is aborted. Listing has its own loop, because one scan can take long. */
  start(signal: AbortSignal): void {
    signal.addEventListener('abort', () => this.#scanner.end());
    void this.#repeat(signal, async (primary) => {
      await this.recall();
      await this.lister.listIfDue(primary);
      if (this.#isDue(primary)) await this.compareAll(primary);
      return IDLE_MS;
    });
    void this.#repeat(signal, (primary) => this.#step(primary, signal));
  }

  /** Lifts the throttle for a while. If only rebuilt tables matter, any other scan is interrupted. */
  hurry(tables: 'rebuilt' | 'all'): void {
    const until = this.#options.context.clock.now() + HURRY_MS;
    this.#hurryUntil.rebuilt = until;
    if (tables === 'all') this.#hurryUntil.regular = until;
    else if (this.#current?.isRebuilt === false) this.#scanner.end();
    this.#changes.notify();
  }

  /** Begins a comparison of all tables, in place of any that is running. */
  async compareAll(primary: ReachableMember): Promise<void> {
    const { comparisons } = this.#options.context;
    const startedAt = Date.now();
    await this.lister.list(primary);
    if (comparisons.listing?.isTooLarge === true) return;
    comparisons.addAll();
    const tables = comparisons.size;
    this.full?.standby?.cancel();
    this.full = { startedAt, tables, rows: 0, differences: new Map(), isComplete: false };
    this.#renew();
  }

  /** Extends a comparison of all tables to the standby site, unless that has been done. */
  compareStandby(full: FullComparison): StandbyComparison {
    return (full.standby ??= new StandbyComparison({ ...this.#options, lister: this.lister }));
  }

  /** Learns what earlier operators have compared, once for each period in which this one is active. */
  async recall(): Promise<void> {
    const { term } = this.#options.context.locks;
    if (term === this.#term) return;
    const entries = await this.#options.recall();
    const lastOf = (...codes: readonly string[]): number | undefined => {
      const entry = entries.findLast(({ code }) => codes.includes(code));
      return entry && Date.parse(entry.at);
    };
    this.activeSince = Date.now();
    this.verifiedAt = lastOf('DATA_VERIFIED') ?? this.verifiedAt;
    const comparedAt = lastOf('DATA_VERIFIED', 'TABLES_VERIFIED') ?? Date.now() - SETTLE_MS;
    this.lister.since = comparedAt - OVERLAP_MS;
    this.#term = term;
  }

  /** A table that has just become pending must not be read from an older snapshot. */
  #renew(): void {
    this.#scanner.expire();
    this.#changes.notify();
  }

  #isDue(primary: ReachableMember): boolean {
    const { context, eligibility } = this.#options;
    if (context.comparisons.listing?.isTooLarge === true) return false;
    const lastAt = Math.max(this.verifiedAt ?? 0, this.full?.startedAt ?? 0);
    if (Date.now() < Math.max(lastAt + INTERVAL_MS, this.activeSince + SETTLE_MS)) return false;
    const unfinished = context.comparisons.of(eligibility.comparable(primary));
    return unfinished.every(({ isRebuilt, failures }) => isRebuilt || failures > 0);
  }

  /** @param step returns the pause before its next call */
  async #repeat(
    signal: AbortSignal,
    step: (primary: ReachableMember) => Promise<number>,
  ): Promise<void> {
    const untilChange = this.#changes.subscribe(signal);
    while (!signal.aborted) {
      const { primary } = this.#options.eligibility;
      const pauseMs = await (primary && step(primary))?.catch((error: unknown) => {
        this.problem = printable((error as Error).message, 300);
        return undefined;
      });
      if (pauseMs !== 0) await untilChange(pauseMs ?? IDLE_MS);
    }
  }

  #isHurried(task: Task): boolean {
    return this.#options.context.clock.now() < this.#hurryUntil[kindOf(task)];
  }

  /**
   * A waiting command does not sit out a backoff. Under frequent DDL most attempts at a table fail,
   * and their delays would add up to minutes.
   */
  #nextTask(replicas: readonly string[]): Task | undefined {
    const { comparisons, clock } = this.#options.context;
    const due = comparisons.of(replicas).find(({ notBefore }) => notBefore <= clock.now());
    if (due !== undefined) return due;
    const awaited = [...comparisons.of(replicas)].filter((task) => this.#isHurried(task));
    return awaited.sort((one, other) => one.notBefore - other.notBefore)[0];
  }

  async #step(primary: ReachableMember, signal: AbortSignal): Promise<number> {
    const { context, eligibility } = this.#options;
    const { comparisons, clock } = context;
    if (comparisons.listing?.epoch !== primary.status.row?.epoch) return IDLE_MS;
    const needsAll = clock.now() < this.#hurryUntil.regular;
    const ready = comparisons.size === 0 ? [] : eligibility.ready(primary, needsAll);
    const task = this.#nextTask(ready);
    this.#current = task;
    if (task === undefined) {
      this.#scanner.end();
      this.#report();
      return IDLE_MS;
    }
    const busyMs = await this.#advance(task, { primary, ready, signal }).catch((error: unknown) => {
      task.notBefore = clock.now() + Math.min(250 * 2 ** task.failures, LONGEST_BACKOFF_MS);
      task.failures += 1;
      // The condition for the remaining rows names columns, which may have been renamed.
      if (errnoOf(error) === ER_BAD_FIELD_ERROR) task.rest = undefined;
      if (errnoOf(error) === RETRYABLE.lockWaitTimeout)
        throw new Error(`waiting for another session to unlock ${task.table.path}`);
      throw new Error(`comparing ${task.table.path} failed: ${(error as Error).message}`);
    });
    this.#report();
    if (this.#isHurried(task)) return 0;
    const pauseMs = busyMs * PAUSE_FACTOR[kindOf(task)];
    this.#scanner.prepareFor(pauseMs);
    return pauseMs;
  }

  /** Compares the next range of a table. @returns how long the members were busy */
  async #advance(task: Task, { primary, ready, signal }: Step): Promise<number> {
    const { context, eligibility } = this.#options;
    const needed = ready.filter((name) => !task.agreed.has(name));
    // A replica that has missed the first ranges gets a scan of its own later.
    const continuing = task.rest?.replicas.filter((name) => needed.includes(name)) ?? [];
    const replicas = continuing.length > 0 ? continuing : needed;
    const from = continuing.length > 0 ? task.rest?.rows : undefined;
    const members = eligibility.participants(primary, replicas);
    const { full } = this;
    const { differing, rowCount, rest, busyMs } = await this.#scanner.scan(
      members,
      task.table,
      from,
    );
    if (!members.areCurrent()) throw new Error('the cluster has changed');
    const isCurrent = (): boolean =>
      eligibility.primary?.status.row?.epoch === primary.status.row?.epoch;
    for (const member of differing) {
      const difference = { member, primary: primary.name, table: task.table.path, isCurrent };
      if (await markDifference(forTask(context, signal), difference))
        this.full?.differences.set(member, task.table.path);
    }
    const equal = replicas.filter((name) => !differing.includes(name));
    if (rest === undefined) context.comparisons.agree(task, equal);
    else task.rest = { rows: rest, replicas: equal };
    if (full?.isComplete === false) full.rows += rowCount;
    if (task.isRebuilt) this.#rebuilt.add(task.table.path);
    task.failures = 0;
    this.problem = undefined;
    return busyMs;
  }

  /** Records the comparisons that are complete on all members. */
  #report(): void {
    const { comparisons, journal } = this.#options.context;
    const [first, ...others] = this.#rebuilt;
    if (comparisons.listing?.isTooLarge === true) {
      this.full = undefined;
      return;
    }
    if (first !== undefined && !comparisons.hasRebuilt) {
      this.#rebuilt = new Set();
      const more = others.length === 0 ? '' : ` and ${counted(others.length, 'other table')}`;
      const text = `All members have the same rows in ${printable(first)}${more} after DDL`;
      journal.note('TABLES_VERIFIED', text);
    }
    if (comparisons.size > 0) return;
    this.problem = undefined;
    if (this.full?.isComplete !== false) return;
    const { tables, startedAt } = this.full;
    this.full.isComplete = true;
    this.verifiedAt = Date.now();
    const text = `All members have the same rows in ${counted(tables, 'table')}`;
    const asOf = new Date(startedAt).toISOString();
    journal.note('DATA_VERIFIED', `${text}, in the comparison that began at ${asOf}`, {
      durationMs: this.verifiedAt - startedAt,
    });
  }
}

interface Step {
  readonly primary: ReachableMember;
  readonly ready: readonly string[];
  readonly signal: AbortSignal;
}
