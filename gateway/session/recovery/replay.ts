import type { Dependencies } from '../../catalog/dependent-tables.ts';
import { mayForceId, onlyReads } from '../../decide/failover/replay.ts';
import type { Catalog } from '../../decide/schema/programs.ts';
import { SessionEnded } from '../../errors.ts';
import type { Place } from '../../failover/replay-order.ts';
import type { AbortReason } from '../../monitoring/metrics.ts';
import type { Response } from '../../protocol/response.ts';
import { clearInsertId } from '../commands/scratch.ts';
import type { Step } from '../commands/step.ts';
import type { Link } from '../connection/link.ts';
import type { Clock } from '../state/clock.ts';
import { hidesFoundRows, readFoundRows } from '../state/found-rows.ts';
import { inspect } from '../state/inspection.ts';
import { isExplained } from '../state/inspector.ts';
import { haveSameVariables } from '../state/inventory.ts';
import { LoggedZone } from '../state/logged-zone.ts';
import { PreviousResults, readsWarnings, usesOf } from '../state/previous-results.ts';
import type { SessionState } from '../state/state.ts';
import { settingSteps } from '../transaction/applier-settings.ts';
import { changesIn, Digest, type LoggedCommand } from '../transaction/log.ts';

/**
 * Limits how long the replay of a transaction's final, nonlocking reads holds up other sessions.
 * Other sessions wait for those reads only until the reads' original durations add up to this
 * limit. The remaining reads are replayed while other sessions run.
 */
const SLOW_MS = 500;

/**
 * Runs a command again.
 * @returns the response, and whether the client would have received the same bytes
 * @throws ServerError, ConnectionLost or SessionEnded if the command cannot be replayed
 */
async function repeat(
  link: Link,
  state: SessionState,
  { command, digest: expected }: Pick<LoggedCommand, 'command' | 'digest'>,
  setup: readonly Step[] = [],
): Promise<{ readonly response: Response; readonly isSame: boolean; readonly digest: string }> {
  // Forget any cursor that an earlier replay attempt restored, because this command replaces that
  // cursor.
  if (command.prepared?.cursor !== undefined) link.cursors.delete(command.prepared.cursor);
  const digest = new Digest();
  const response = await link.exchange(command, state, {
    setup,
    sink: (packets) => void digest.add(packets),
  });
  if (response.tracked.gtids.length > 0) throw new SessionEnded('a replayed statement committed');
  state.status = response.status;
  const isSame = digest.add(response.packets).value() === expected;
  const hasMoreFetches = isSame && command.cursor?.replayed(command, link) === true;
  if (command.prepared?.isClosed === true && !hasMoreFetches) command.prepared.close();
  return { response, isSame, digest: digest.value() };
}

const seesLocks = ({ statement: { names, hasLockingClause } }: LoggedCommand): boolean =>
  hasLockingClause === true && (names.has('locked') || names.has('nowait'));

export interface ReplayOptions {
  /** The transaction's place in the replay order. Undefined on the read port. */
  readonly place: Place | undefined;
  /** The commands that have a position in that order. */
  readonly ordered: ReadonlySet<LoggedCommand>;
  readonly link: Link;
  readonly state: SessionState;
  readonly clock: Clock;
  /** The stored programs, as listed on the new primary. */
  readonly catalog: Catalog;
  readonly dependencies: Dependencies | undefined;
  readonly onProgress: () => void;
  /**
   * Stops making other sessions wait for this replay. Called once, when at most nonlocking reads
   * remain to be replayed.
   * @returns false if another session could have locked the transaction's rows between the failover
   * and the replay
   */
  readonly yieldPrecedence: (hasLocks: boolean) => Promise<boolean>;
}

/** Runs an open transaction again on a restored session. */
export class Replay {
  /** The statement results, such as `ROW_COUNT()`, that the replay leaves on the member. */
  readonly previous = new PreviousResults();
  /**
   * Whether the replay may have changed state that session tracking does not report, such as user
   * variables.
   */
  mayHaveLeftState = false;
  /** Whether the transaction has no write, no locking read, and no call that could do either. */
  onlyReads = false;
  /**
   * If a `SKIP LOCKED` or `NOWAIT` statement returned a different result in the replay, the
   * checksum of the new result. Such results depend on other sessions' locks, so replaying again
   * later may still produce the original result.
   */
  contested: string | undefined;
  readonly #options: ReplayOptions;

  constructor(options: ReplayOptions) {
    this.#options = options;
    this.previous.moved();
    this.previous.forget();
  }

  /**
   * Replays the transaction's logged commands.
   * @returns why the caller must roll the transaction back, or undefined on success
   * @throws the same errors as {@link repeat}
   */
  async run(entries: readonly LoggedCommand[]): Promise<AbortReason | undefined> {
    const { state } = this.#options;
    const { snapshot } = state;
    state.loggedZone = new LoggedZone();
    this.mayHaveLeftState = entries[0]?.before.inventory !== snapshot.inventory;
    const failure = await this.#runInTwoParts(entries).finally(() => {
      state.snapshot = snapshot;
    });
    return failure ?? (this.mayHaveLeftState ? this.#adoptVariables() : undefined);
  }

  /**
   * Reads the user variables after the replay, and saves them in the gateway's copy of the session
   * state. A variable is allowed to have a different value than before the failover, as long as the
   * client never read the old value.
   */
  async #adoptVariables(): Promise<AbortReason | undefined> {
    const { link, state } = this.#options;
    await this.previous.keep(link.backend);
    const inspection = await inspect(link.backend, state.status, false);
    if (inspection === undefined || inspection.inventory.held !== undefined)
      return 'replay_differed';
    if (!haveSameVariables(inspection.inventory, state.inventory, 'type')) return 'replay_differed';
    state.adopt({ inspection });
    return undefined;
  }

  async #runInTwoParts(entries: readonly LoggedCommand[]): Promise<AbortReason | undefined> {
    const { state, yieldPrecedence } = this.#options;
    const lastLock = entries.findLastIndex(
      (entry) => state.mayBeSerializable || !onlyReads(entry.statement, this.#programsOf(entry)),
    );
    this.onlyReads =
      lastLock < 0 && entries.every(({ statement }) => statement.callsRoutine !== true);
    let readingMs = 0;
    const firstSlow = entries.findIndex(
      ({ elapsedMs }, index) => index > lastLock && (readingMs += elapsedMs) > SLOW_MS,
    );
    const urgent = firstSlow < 0 ? entries.length : firstSlow;
    return (
      (await this.#runAll(entries.slice(0, urgent))) ??
      ((await yieldPrecedence(lastLock >= 0)) ? this.#runAll(entries.slice(urgent)) : 'replay_late')
    );
  }

  #programsOf({ statement }: LoggedCommand): ReturnType<Catalog['namedBy']> {
    const { catalog, state } = this.#options;
    return catalog.namedBy(statement.names, state.schema.toString());
  }

  async #runAll(entries: readonly LoggedCommand[]): Promise<AbortReason | undefined> {
    for (const entry of entries) {
      const failure = await this.#runOne(entry);
      if (failure !== undefined) return failure;
      this.#options.onProgress();
    }
    return undefined;
  }

  /**
   * Whether a statement's result is likely to depend on the order in which transactions are
   * replayed. That is unlikely for a single-row statement, which usually finds its row by key and
   * takes no gap lock.
   */
  #isSensitive(entry: LoggedCommand): boolean {
    const { statement, insertId, hasOneRow } = entry;
    if (statement.insertion?.hasQuery !== false) return seesLocks(entry) || !hasOneRow;
    return insertId !== 0n && !mayForceId(statement, entry, this.#programsOf(entry));
  }

  /**
   * Replays one statement, after waiting for earlier statements of other replayed transactions. If
   * the result differs from the original, later statements keep waiting, because this statement may
   * have locked rows that another transaction needs.
   */
  async #inTurn(entry: LoggedCommand, setup: readonly Step[]): ReturnType<typeof repeat> {
    const { link, state, ordered } = this.#options;
    const place = ordered.has(entry) ? this.#options.place : undefined;
    await place?.turn(link.primary, this.#isSensitive(entry));
    const repeated = await repeat(link, state, entry, setup);
    entry.statementId = repeated.response.tracked.statementId;
    if (repeated.isSame) place?.advance();
    else if (seesLocks(entry)) this.contested = repeated.digest;
    return repeated;
  }

  /** Compares a `FOUND_ROWS()` that the response hides. Without the original value, it is lost. */
  async #findsSameRows(
    { statement, foundRows }: LoggedCommand,
    response: Response,
  ): Promise<boolean> {
    const { backend } = this.#options.link;
    if (foundRows === undefined) {
      this.previous.isFoundRowsLost ||= response.hasCursor || hidesFoundRows(statement, response);
      return true;
    }
    await this.previous.keep(backend);
    return (await readFoundRows(backend)) === foundRows;
  }

  async #runOne(entry: LoggedCommand): Promise<AbortReason | undefined> {
    const { link, state, catalog, clock } = this.#options;
    const { previous } = this;
    const { command, statement } = entry;
    state.snapshot = entry.before;
    const uses = usesOf(statement, catalog, state.schema);
    if (state.isLastInsertIdLost && uses.includes('lastInsertId'))
      await previous.checkLastInsertId(link.backend, state);
    const isForced = mayForceId(statement, entry, this.#programsOf(entry));
    if (isForced) await previous.interpose(link.backend, `SET insert_id = ${entry.insertId}`);
    const clockSteps = [
      ...(link.entry.isWriter ? settingSteps(statement, state, this.#options) : []),
      ...clock.repeat(entry.time),
    ];
    if (clockSteps.length > 0 && readsWarnings(uses)) await previous.keep(link.backend);
    if (clockSteps.length > 0) previous.overwritten();
    previous.rowCount = entry.rowCountBefore;
    const plan = previous.plan(statement, uses, state);

    let failure: AbortReason | undefined;
    if ('lost' in plan || 'instead' in plan) failure = 'not_replayable';
    else if ('respond' in plan) {
      if (new Digest().add(plan.respond).value() !== entry.digest) failure = 'replay_differed';
    } else {
      const { response, isSame } = await this.#inTurn(entry, [...clockSteps, ...plan.setup]);
      // Check that the replay set the same system variables, since a trigger can take another
      // branch.
      if (changesIn(response) !== entry.changes)
        throw new SessionEnded('a replayed statement has set other variables', 'session_state');
      this.mayHaveLeftState ||= !isExplained(statement, response);
      if (isSame) previous.observe(command, response);
      if (!isSame || !(await this.#findsSameRows(entry, response))) failure = 'replay_differed';
    }
    // Clear the `SET insert_id`, which is still pending if the statement had an explicit ID or
    // failed.
    if (isForced) {
      await previous.keep(link.backend);
      await clearInsertId(link.backend);
    }
    return failure;
  }
}
