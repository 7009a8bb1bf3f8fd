import { SKIPPED_EPOCHS } from '../../../common/names.ts';
import { decideRecovery, type Recovery, type Situation } from '../../decide/failover/recovery.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../../errors.ts';
import type { Place } from '../../failover/replay-order.ts';
import type { Priority } from '../../login/queue.ts';
import { wasEvicted } from '../../members/evictions.ts';
import type { AbortReason } from '../../monitoring/metrics.ts';
import { CREATE_SCRATCH } from '../../procedures/results.ts';
import { ERRNO, SESSION_STATUS } from '../../protocol/constants.ts';
import type { Runner } from '../commands/runner.ts';
import { mayNeedScratch, needsScratchFirst } from '../commands/scratch.ts';
import type { Connector } from '../connection/connector.ts';
import type { Link } from '../connection/link.ts';
import { inspect } from '../state/inspection.ts';
import { haveSameVariables } from '../state/inventory.ts';
import { AbortedTransaction } from '../transaction/aborted.ts';
import { beyond } from '../transaction/commit-count.ts';
import type { LoggedCommand } from '../transaction/log.ts';
import type { Recorder } from '../transaction/recorder.ts';
import { mayLock } from './locking.ts';
import { wasClosedInPromotion } from './promotion.ts';
import { Replay } from './replay.ts';
import {
  checkUntagged,
  checkUntaggedCommand,
  mayHaveCommitted,
  type Interrupted,
} from './untagged.ts';

const ABORTS: Readonly<Record<AbortReason, string>> = {
  replay_differed: 'a statement had another result in the replay',
  not_replayable: 'it is too large, or has a statement that cannot be replayed',
  replay_late: 'other sessions were admitted before its replay had regained its locks',
  evicted: "its locks blocked a replica's applier",
};

/**
 * Whether an error means that the connection to the member is lost or is being closed. Use this
 * only for statements that the gateway itself has issued.
 */
export const isLoss = (error: unknown): boolean =>
  error instanceof ConnectionLost ||
  (error instanceof ServerError &&
    (error.errno === ERRNO.serverShutdown || error.errno === ERRNO.interrupted));

/**
 * Moves a session to another member. Determines the outcome of the command in flight, and restores
 * the session's state and open transaction.
 */
export class SessionTransfer {
  link: Link;
  /**
   * The response to a commit that was in flight during the failover. It is kept here until it is
   * sent to the client.
   */
  committed: readonly Buffer[] | undefined;
  readonly aborted: AbortedTransaction;
  /** The last epoch in which the open transaction had its locks. */
  heldEpoch: number;
  /** The `performance.now()` since which the open transaction has been on {@link link}. */
  heldSince = 0;
  readonly #connector: Connector;
  readonly #runner: Runner;
  readonly #recorder: Recorder;

  constructor(connector: Connector, runner: Runner, recorder: Recorder, link: Link) {
    this.#connector = connector;
    this.#runner = runner;
    this.#recorder = recorder;
    [this.link, this.heldEpoch] = [link, link.entry.epoch];
    this.aborted = new AbortedTransaction(connector.context, runner, recorder);
  }

  /**
   * Reconnects the session to a member, restores its state, and replays its open transaction if
   * possible.
   * @param priority the session's priority in the login queue
   * @throws SessionEnded, ServerError
   */
  async move(priority: Priority): Promise<Recovery['kind']> {
    const { status } = this.#recorder.state;
    for (;;) {
      const ordered = this.#lockingCommands();
      using place = this.#takePlace(ordered);
      try {
        const recovery = await this.#enter(place?.position ?? priority);
        if (recovery === 'replay') await this.#replay(place, new Set(ordered));
        if (this.aborted.hasPlaceholder) await this.aborted.openPlaceholder(this.link, status);
        [this.heldEpoch, this.heldSince] = [this.link.entry.epoch, performance.now()];
        return recovery === 'replay' && this.aborted.hasPlaceholder ? 'abort' : recovery;
      } catch (error) {
        if (!isLoss(error)) throw error;
      }
    }
  }

  /**
   * Makes the decisions of {@link move} that need no new primary, and moves nothing. A check that
   * is added to the recovery belongs here too, if it can be made in advance.
   * @param extraCommits the number of commits that the new primary would have, and whose responses
   * the gateway would lack
   * @throws SessionEnded if a failover would close the session now
   */
  rehearse(extraCommits: number, transaction: Situation['transaction']): Recovery['kind'] {
    const kind = this.#decide(this.link, extraCommits, transaction);
    this.#checkPrograms();
    checkUntaggedCommand(this.link, this.#interrupted);
    return kind;
  }

  /** Whether a new primary could have a commit of the command in flight. */
  get mayBeCommitting(): boolean {
    return this.link.entry.isWriter && mayHaveCommitted(this.link.started, this.#interrupted);
  }

  get #interrupted(): Interrupted {
    const { catalog } = this.#connector.context.programs;
    return { runner: this.#runner, recorder: this.#recorder, catalog };
  }

  /** @throws SessionEnded if a stored program may have changed the session unnoticed */
  #checkPrograms(): void {
    const program = this.#recorder.usedNames.statefulProgram();
    if (program !== undefined)
      throw new SessionEnded(`${program} may have left state in the session`, 'session_state');
  }

  #lockingCommands(): readonly LoggedCommand[] {
    const { state, log } = this.#recorder;
    const { catalog } = this.#connector.context.programs;
    return log.entries.filter(({ statement }) => mayLock(statement, state, catalog));
  }

  #takePlace(ordered: readonly LoggedCommand[]): Place | undefined {
    if (this.#recorder.log.state !== 'replayable' || !this.link.entry.isWriter) return undefined;
    return this.#connector.context.replayOrder.join(ordered.map(({ statementId }) => statementId));
  }

  async #enter(priority: Priority): Promise<Recovery['kind']> {
    using _ = this.#connector.context.detached.reconnecting();
    const recovery = await this.#reconnect(priority);
    await this.#restore();
    return recovery;
  }

  async #reconnect(priority: Priority): Promise<Recovery['kind']> {
    const connector = this.#connector;
    const runner = this.#runner;
    const old = this.link;
    const { topology, programs, barrier } = connector.context;
    const { state, previous, clock } = this.#recorder;
    if (old.hasLostLocks || this.#mayHaveLostLocksEarly(old)) this.heldEpoch = -1;
    old.backend.onClose = undefined;
    old.backend.destroy();
    // Throw before reconnecting if the session must be closed whether or not its last commit
    // reached the new primary.
    this.#decide(old, 0);
    if (!connector.identity.isReadOnly) topology.suspect(old.primary, 'slow');
    else if (!old.isAbandoned && (await connector.isServing(old.backend.member)))
      await this.#acceptClose(old);

    const recovery = await connector.open(
      state.schema,
      async (link) => {
        this.#checkSuccessor(old, link);
        const kind = this.#decide(old, this.#extraCommits(old, link));
        if (kind === 'replay') barrier.advanced();
        await (old.releasedAt === undefined
          ? programs.listAfter(old.epoch, link.primary)
          : programs.listSince(old.releasedAt));
        this.#checkPrograms();
        checkUntagged(old, link, this.#interrupted);
        this.link = link;
        return kind;
      },
      priority,
    );
    if (recovery === 'abort') this.#abort('not_replayable');
    if (recovery === 'committed') this.committed = runner.ifCommitted?.();
    runner.settle();
    previous.moved();
    clock.stoppedAt = undefined;
    // Check again that the session can continue. The write that was in flight has committed, and
    // may have taken a named lock, which cannot move to another member.
    if (recovery === 'committed') this.#decide(old, 0);
    return recovery;
  }

  /**
   * The end of a tunnel rolls back its transactions while their primary still serves other clients,
   * and a silent link can hide that end. Only a close by the member itself rules this out.
   */
  #mayHaveLostLocksEarly({ backend, isAbandoned }: Link): boolean {
    const { lostAt } = this.#connector.context.writableSite;
    return backend.member.via !== undefined && (isAbandoned || lostAt >= this.heldSince);
  }

  /**
   * Handles a read-only session whose connection a serving member has closed on purpose. After an
   * eviction, the transaction or statement is aborted, because a replay would take its locks again.
   * @throws SessionEnded after any other KILL, or `wait_timeout`
   */
  async #acceptClose(link: Link): Promise<void> {
    const { backend, started } = link;
    if (!(await wasEvicted(this.#connector.context.topology, backend))) {
      if (await wasClosedInPromotion(this.#connector, link)) return;
      throw new SessionEnded('its member has closed the connection', 'member_closed');
    }
    const { log } = this.#recorder;
    const running = this.#runner.inFlight === 'nothing' ? undefined : started;
    if (log.state === 'none' && (running?.reach ?? 'nothing') === 'nothing') return;
    this.#abort('evicted', log.showsOnlyReads && this.#lockingCommands().length === 0);
  }

  /**
   * Checks that the session may continue on its new connection to a member.
   * @throws SessionEnded if the session must be closed instead
   */
  #checkSuccessor(
    { entry: old, backend, releasedAt }: Link,
    { entry, backend: { version, member } }: Link,
  ): void {
    if (entry.isPasswordExpired) throw new SessionEnded('its password has expired');
    if (this.#recorder.state.dependsOnVersion && version !== backend.version)
      throw new SessionEnded('the session depends on the MySQL version', 'session_state');
    if (
      entry.sqlMode !== old.sqlMode ||
      entry.isolation !== old.isolation ||
      entry.status !== old.status
    )
      this.#recorder.state.keepDefaults(old);
    if (this.#connector.identity.isReadOnly) return;
    const changesSite = (member.via === undefined) !== (backend.member.via === undefined);
    if (changesSite && entry.epoch - old.epoch >= SKIPPED_EPOCHS)
      throw new SessionEnded(
        'a site was promoted by force, and may lack what the session has seen',
      );
    // If the epoch has not advanced, there was no failover, so the primary closed the connection on
    // purpose. End the session: continuing would defeat a KILL, and the statement in flight could
    // still commit.
    if (entry.epoch <= old.epoch && releasedAt === undefined)
      throw new SessionEnded('the primary has closed the connection', 'member_closed');
  }

  /**
   * Counts the session's commits that exist on the new primary, but for which the gateway never
   * received a response.
   * @throws SessionEnded if the commits cannot be counted
   */
  #extraCommits(link: Link, { entry }: Link): number {
    const { entry: old, commits, earlierCommits, hasLostTag } = link;
    // An unchanged epoch means that there was no failover. The session is then reconnecting only
    // because the gateway closed its member connection while it was idle, so no commit was in
    // flight.
    if (old.tagPool === undefined || entry.epoch === old.epoch) return 0;
    const { survey, successor } = old.tagPool;
    if (successor === undefined || entry.tagPool === undefined)
      throw new SessionEnded('its commits cannot be counted', 'response_lost');
    // Each gateway registers on the primary with a lease. A changed lease ID means that this
    // gateway was presumed dead, and its lease was revoked. Commits are counted by the session's
    // GTID tag, which a replacement gateway may have reused, so mark the count as inexact. Other
    // sessions may also have taken the open transaction's locks in the meantime.
    if (survey.lease !== undefined && survey.lease.id !== successor.lease?.id)
      [commits.isExact, this.heldEpoch] = [false, -1];
    if (old.tag === '') return 0;
    // End the session if its statement in flight may still be running. That is possible if the same
    // member became primary again, and the session's old server thread still exists there. That
    // thread could commit after the session's commits have been counted.
    const isAlive = successor.serverUuid === old.serverUuid && successor.marked.has(old.tag);
    if (isAlive && this.#runner.inFlight !== 'nothing')
      throw new SessionEnded('its statement may still be running', 'response_lost');
    const surveys = [successor, entry.tagPool.survey];
    const earlier = earlierCommits === undefined ? 0 : beyond(earlierCommits, surveys);
    if (earlier < 0) return earlier;
    // Later commits under a tag that the session has given up are those of other sessions.
    return Math.min(beyond(commits, surveys), hasLostTag ? 0 : Infinity);
  }

  /**
   * Decides how the session recovers on another member, for example by replaying its transaction.
   * @throws SessionEnded if the session must be closed instead
   */
  #decide(
    { commits }: Link,
    extraCommits: number,
    transaction = this.#recorder.log.state,
  ): Recovery['kind'] {
    const recovery = decideRecovery({
      pin: this.#recorder.state.pin,
      extraCommits,
      isCountExact: commits.isExact,
      inFlight: this.#runner.inFlight,
      transaction,
    });
    if (recovery.kind === 'close') throw new SessionEnded(recovery.reason, recovery.label);
    return recovery.kind;
  }

  /**
   * Restores the session state from just before the open transaction began.
   * @param mayHaveMore whether a failed replay may have left extra state in the session. If true,
   * the restored state is always read back and compared with the recorded state.
   */
  async #restore(mayHaveMore = false): Promise<void> {
    const { state, log, previous } = this.#recorder;
    const { backend } = this.link;
    const snapshot = log.entries[0]?.before ?? state.snapshot;
    state.moved();
    const restored = await backend.queries(state.restoration(snapshot));
    state.status = (restored.at(-1)?.status ?? 0) & SESSION_STATUS;
    if (mayHaveMore || snapshot.inventory.variables.size > 0) {
      const { inventory } = (await inspect(backend, state.status, true)) ?? {};
      const isSame = inventory && haveSameVariables(inventory, snapshot.inventory, 'assignment');
      if (isSame !== true || inventory?.held !== undefined)
        throw new SessionEnded('its restored state differs', 'session_state');
    }
    const needsScratch = needsScratchFirst(log.entries);
    previous.hasUsedScratch ||= log.entries.some(mayNeedScratch);
    const rest = [...(needsScratch ? [CREATE_SCRATCH, 'COMMIT'] : []), ...state.nextTransaction()];
    if (rest.length > 0) await backend.queries(rest);
  }

  async #replay(place: Place | undefined, ordered: ReadonlySet<LoggedCommand>): Promise<void> {
    const { link } = this;
    const { state, log, previous, clock } = this.#recorder;
    const { barrier, programs, dependentTables } = this.#connector.context;
    const isWriter = !this.#connector.identity.isReadOnly;
    const replay = new Replay({
      place,
      ordered,
      link,
      state,
      clock,
      catalog: programs.catalog,
      dependencies: dependentTables.known(),
      onProgress: () => barrier.advanced(),
      yieldPrecedence: async (hasLocks) => {
        if (hasLocks && isWriter && !(await barrier.isClosedSince(this.heldEpoch, link.primary)))
          return false;
        this.heldEpoch = link.entry.epoch;
        return true;
      },
    });
    const failure = await replay.run(log.entries);
    if (failure === undefined) {
      this.#recorder.replayed();
      return previous.adopt(replay.previous);
    }
    await link.backend.query('ROLLBACK');
    // If a replayed `SKIP LOCKED` or `NOWAIT` statement returned a different result, replay this
    // transaction again after those of the other sessions. The difference may be due only to
    // ordering: statements are replayed in the order in which they began, which may not be the
    // order in which they originally got their locks.
    const isUnchanged = !replay.mayHaveLeftState && log.entries[0]?.before === state.snapshot;
    if (replay.contested !== undefined && isUnchanged && place?.retry(replay.contested) === true) {
      await this.#restore();
      return this.#replay(place, ordered);
    }
    this.#abort(failure, replay.onlyReads);
    // Restore the variables that the transaction had set, because a rollback does not undo a SET.
    return this.#restore(replay.mayHaveLeftState);
  }

  #abort(reason: AbortReason, hadOnlyRead = false): void {
    const { identity, context } = this.#connector;
    context.log.warn(
      { connection: identity.id, user: identity.account.user.toString() },
      `Rolled back a transaction: ${ABORTS[reason]}`,
    );
    context.metrics.abortedTransactions.inc({ reason });
    this.aborted.begin(reason, hadOnlyRead);
  }
}
