import { decideRecovery, type Recovery } from '../decide/recovery.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../errors.ts';
import type { AbortReason } from '../metrics.ts';
import { CREATE_SCRATCH } from '../procedures/results.ts';
import { ERRNO, SESSION_STATUS } from '../protocol/constants.ts';
import { firstRow } from '../protocol/response.ts';
import { AbortedTransaction } from './aborted.ts';
import { commitsSql, parseCommits } from './commit-count.ts';
import type { Connector } from './connector.ts';
import { inspect } from './inspection.ts';
import { haveSameVariables } from './inventory.ts';
import type { Link } from './link.ts';
import type { Recorder } from './recorder.ts';
import { mayNeedScratch, Replay } from './replay.ts';
import type { Runner } from './runner.ts';
import { checkUntagged } from './untagged.ts';

const ABORTS: Readonly<Record<AbortReason, string>> = {
  replay_differed: 'a statement had another result in the replay',
  not_replayable: 'it is too large, or has a statement that cannot be replayed',
  replay_late: 'other sessions were admitted before its replay had regained its locks',
};

/** Whether a statement of the gateway's own has failed because the connection is being closed. */
export const isLoss = (error: unknown): boolean =>
  error instanceof ConnectionLost ||
  (error instanceof ServerError &&
    (error.errno === ERRNO.serverShutdown || error.errno === ERRNO.interrupted));

/** Moves a session to another member: it settles what was in flight, and restores the rest. */
export class Mover {
  link: Link;
  /** The response to the commit that was in flight, until the client gets it. */
  committed: readonly Buffer[] | undefined;
  readonly aborted: AbortedTransaction;
  /** The last epoch in which the open transaction had its locks. */
  heldEpoch: number;
  readonly #connector: Connector;
  readonly #runner: Runner;
  readonly #recorder: Recorder;

  constructor(connector: Connector, runner: Runner, recorder: Recorder, link: Link) {
    [this.#connector, this.#runner, this.#recorder] = [connector, runner, recorder];
    [this.link, this.heldEpoch] = [link, link.entry.epoch];
    this.aborted = new AbortedTransaction(connector.context, runner, recorder);
  }

  /** @throws SessionEnded, ServerError */
  async move(): Promise<Recovery['kind']> {
    const { status } = this.#recorder.state;
    for (;;) {
      const recovery = await this.#reconnect();
      try {
        await this.#restore();
        if (recovery === 'replay') await this.#replay();
        if (this.aborted.hasStandIn) await this.aborted.openStandIn(this.link, status);
        this.heldEpoch = this.link.entry.epoch;
        return recovery === 'replay' && this.aborted.hasStandIn ? 'abort' : recovery;
      } catch (error) {
        if (!isLoss(error)) throw error;
      }
    }
  }

  async #reconnect(): Promise<Recovery['kind']> {
    const [connector, runner, old] = [this.#connector, this.#runner, this.link];
    const { topology, programs } = connector.context;
    const { state, previous, usedNames, clock } = this.#recorder;
    old.backend.onClose = undefined;
    old.backend.destroy();
    // Fails at once where the commits do not matter.
    this.#decide(old, 0);
    if (!connector.identity.isReadOnly) topology.suspect(old.primary, 'slow');
    // Continuing would undo a KILL or `wait_timeout`.
    else if (!old.isAbandoned && (await connector.isServing(old.backend.member)))
      throw new SessionEnded('its member has closed the connection', 'member_closed');

    const recovery = await connector.open(state.schema, async (link) => {
      this.#checkSuccessor(old, link);
      const [commits] = firstRow(
        await link.backend.query(`SELECT ${commitsSql(old.entry)} LIMIT 1`),
      );
      const kind = this.#decide(old, parseCommits(commits) - old.commits.value);
      await programs.listAfter(old.entry.epoch, link.primary);
      const program = usedNames.statefulProgram();
      if (program !== undefined)
        throw new SessionEnded(`${program} may have left state in the session`, 'session_state');
      await checkUntagged(old, link, {
        runner,
        recorder: this.#recorder,
        catalog: programs.catalog,
      });
      this.link = link;
      return kind;
    });
    if (recovery === 'abort') this.#abort('not_replayable');
    if (recovery === 'committed') this.committed = runner.ifCommitted?.();
    runner.settle();
    previous.moved();
    clock.stoppedAt = undefined;
    // The write that has committed may have taken a named lock.
    if (recovery === 'committed') this.#decide(old, 0);
    return recovery;
  }

  /** @throws SessionEnded */
  #checkSuccessor({ entry: old, backend }: Link, { entry, backend: { version } }: Link): void {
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
    // Continuing would undo a KILL, and the statement in flight could still commit.
    if (entry.epoch <= old.epoch)
      throw new SessionEnded('the primary has closed the connection', 'member_closed');
    // The same member was elected again, and the session's previous thread still has the tag.
    if (
      entry.serverUuid === old.serverUuid &&
      entry.tag !== old.tag &&
      this.#runner.inFlight !== 'nothing'
    )
      throw new SessionEnded('its statement may still be running', 'response_lost');
  }

  /** @throws SessionEnded */
  #decide({ commits }: Link, extraCommits: number): Recovery['kind'] {
    const { state, log } = this.#recorder;
    const recovery = decideRecovery({
      pin: state.pin,
      extraCommits,
      isCountExact: commits.isExact,
      inFlight: this.#runner.inFlight,
      transaction: log.state,
    });
    if (recovery.kind === 'close') throw new SessionEnded(recovery.reason, recovery.label);
    return recovery.kind;
  }

  /**
   * Restores the session as it was before its open transaction.
   * @param mayHaveMore a failed replay may have left state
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
    const needsScratch = mayNeedScratch(log.entries);
    previous.hasUsedScratch ||= needsScratch;
    const rest = [...(needsScratch ? [CREATE_SCRATCH, 'COMMIT'] : []), ...state.nextTransaction()];
    if (rest.length > 0) await backend.queries(rest);
  }

  async #replay(): Promise<void> {
    const { link } = this;
    const { state, log, previous, clock } = this.#recorder;
    const { barrier, programs } = this.#connector.context;
    const isWriter = !this.#connector.identity.isReadOnly;
    const replay = new Replay({
      link,
      state,
      clock,
      catalog: programs.catalog,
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
    this.#abort(failure, replay.onlyReads);
    // A rollback does not undo the transaction's changes to the session.
    return this.#restore(replay.mayHaveLeftState);
  }

  #abort(reason: AbortReason, hadOnlyRead = false): void {
    const { identity, context } = this.#connector;
    context.log.warn(
      { connection: identity.id, user: identity.account.user.toString() },
      `Rolled back a transaction: ${ABORTS[reason]}`,
    );
    context.metrics.abortedTransactions.inc({ reason });
    this.aborted.begin(hadOnlyRead);
  }
}
