import type { Hazard } from '../decide/programs.ts';
import { decideRecovery, type Recovery } from '../decide/recovery.ts';
import { ConnectionLost, SessionEnded } from '../errors.ts';
import { ERRNO, SESSION_STATUS } from '../protocol/constants.ts';
import { queryPacket } from '../protocol/packets.ts';
import type { Command } from './command.ts';
import type { Connector } from './connector.ts';
import type { Context } from './context.ts';
import { countCommits, type Link } from './link.ts';
import { replay, restore } from './replay.ts';
import type { Runner } from './runner.ts';
import type { LoggedCommand } from './transaction-log.ts';

/** The member raises the error, so that `SHOW WARNINGS` and `ROW_COUNT()` agree with it. */
const ROLLED_BACK: Command = {
  packet: queryPacket(
    `SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = ${ERRNO.deadlock},
     MESSAGE_TEXT = 'The transaction was rolled back by a failover; try restarting transaction'`,
  ),
  statement: { kind: 'read', uses: [] },
};

const ABORTS = {
  replay_differed: 'a statement had another result in the replay',
  not_replayable: 'it is too large, or has a statement that cannot be replayed',
} as const;

/** Keeps a session on a live member: it runs commands, and continues after a failover. */
export class Recoverer {
  readonly runner: Runner;
  readonly connector: Connector;
  /** Called when the session has ended while no command was running. */
  onEnd: (error: unknown) => void = () => undefined;
  readonly #context: Context;
  readonly #beganAt = performance.now();
  #link: Link;
  #recovery: Promise<void> | undefined;
  #isBusy = false;
  #isClosed = false;
  /** The response to the commit that was in flight. */
  #committed: readonly Buffer[] | undefined;
  /** The client has not been told yet that its transaction is gone. */
  #isAborted = false;
  /** Of the stored programs that the account can reach, as of the last move. */
  #hazards: readonly Hazard[] = [];

  constructor(context: Context, connector: Connector, runner: Runner, link: Link) {
    [this.#context, this.connector, this.runner, this.#link] = [context, connector, runner, link];
    this.#watch();
  }

  get link(): Link {
    return this.#link;
  }

  /** Whether the client believes that it has no open transaction. */
  get isBetweenTransactions(): boolean {
    return !this.runner.state.isInTransaction && !this.#isAborted && !this.#recovery;
  }

  get isQuiet(): boolean {
    return this.runner.inFlight === 'nothing' && !this.runner.state.isInTransaction;
  }

  /** @returns the rest of the client's response. @throws SessionEnded, ServerError */
  async serve(requested: Command): Promise<readonly Buffer[]> {
    const { replays, metrics, switchover } = this.#context;
    this.#isBusy = true;
    let command = requested;
    let wasHeld = false;
    try {
      for (;;) {
        const mustRecover = this.#recovery !== undefined || this.#mustMove();
        const mustWait = switchover.hold !== undefined && this.#beginsTransaction(command);
        if (!wasHeld && (mustRecover || mustWait)) metrics.heldStatements.inc();
        wasHeld ||= mustRecover || mustWait;
        if (mustRecover) await this.#recover();
        else if (mustWait) {
          await switchover.hold;
          continue;
        }
        const committed = this.#committed;
        this.#committed = undefined;
        if (committed !== undefined) return committed;
        if (this.#isAborted) command = this.#reportAbort(command);
        if (replays.pending > 0) await replays.finished();
        if (this.#link.backend.isClosed) continue;
        try {
          return await this.runner.run(this.#link, command);
        } catch (error) {
          this.#lose(error);
        }
      }
    } finally {
      this.#isBusy = false;
      if (this.#link.backend.isClosed) this.#recoverWhileIdle();
    }
  }

  /** A frozen or isolated primary closes no connection. */
  leaveBefore(epoch: number): void {
    if (this.#link.entry.epoch < epoch) this.#link.backend.destroy();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#recovery?.catch(() => undefined);
    await this.#link.backend.quit();
    this.runner.log.clear();
    this.connector.release();
  }

  /** @throws the error, unless it means that the member is lost */
  #lose(error: unknown): void {
    if (!(error instanceof ConnectionLost)) throw error;
    this.#link.backend.destroy();
  }

  /** A command without a statement, such as `KILL` or a ping, may be what an open one waits for. */
  #beginsTransaction({ statement }: Command): boolean {
    return statement !== undefined && this.isQuiet && !this.connector.identity.isReadOnly;
  }

  #watch(): void {
    this.#link.backend.onClose = () => this.#recoverWhileIdle();
  }

  /** An open transaction must be replayed before others take its rows. */
  #recoverWhileIdle(): void {
    if (!this.#isBusy && !this.#isClosed) this.#recover().catch((error) => this.onEnd(error));
  }

  #mustMove(): boolean {
    const { backend, primary } = this.#link;
    // A member speaks unasked only to announce that it closes the connection.
    if (backend.isClosed || backend.hasUnread) return true;
    if (!this.connector.identity.isReadOnly || !this.isBetweenTransactions) return false;
    const isOnPrimary = backend.member.name === primary.pool.member.name;
    const { replicas } = this.#context;
    if (!isOnPrimary) return !replicas.has(backend.member);
    return this.runner.state.pin === undefined && replicas.next() !== undefined;
  }

  /** @returns what runs in place of a command that has lost its transaction */
  #reportAbort(command: Command): Command {
    if (command.statement === undefined) return command;
    this.#isAborted = false;
    return command.statement.kind === 'rollback' ? command : ROLLED_BACK;
  }

  /** @throws SessionEnded if a stored program may have had the effect in this session */
  #ruleOut(effect: Hazard['effect'], reason: string): void {
    const hazard = this.#hazards.find((one) => one.effect === effect);
    if (hazard !== undefined) throw new SessionEnded(`${hazard.source} ${reason}`, 'session_state');
  }

  /** @throws SessionEnded, ServerError, ConnectionLost */
  #restore(entries?: readonly LoggedCommand[]): Promise<void> {
    const { state } = this.runner;
    state.isLastInsertIdLost ||= state.lastInsertId === undefined;
    if (state.isLastInsertIdLost)
      this.#ruleOut('readsLastInsertId', 'reads LAST_INSERT_ID(), which was lost in a failover');
    return restore(this.#link, state, entries);
  }

  /** After a failure the promise is kept, so that no later command runs. */
  #recover(): Promise<void> {
    const { recoveries } = this.#context.metrics;
    return (this.#recovery ??= this.#move().then(
      (outcome) => {
        recoveries.inc({ outcome });
        this.#recovery = undefined;
        this.#watch();
        if (this.#link.backend.isClosed) this.#recoverWhileIdle();
      },
      (error: unknown) => {
        recoveries.inc({ outcome: 'close' });
        throw error;
      },
    ));
  }

  async #move(): Promise<Recovery['kind']> {
    const { state, log } = this.runner;
    using _ = log.state === 'replayable' ? this.#context.replays.announce() : undefined;
    for (;;) {
      const recovery = await this.#reconnect();
      try {
        await this.#restore(log.entries);
        if (recovery === 'replay' && !(await replay(this.#link, state, log.entries))) {
          this.#abort('replay_differed');
          // The replay may have changed LAST_INSERT_ID().
          await this.#restore();
          return 'abort';
        }
        return recovery;
      } catch (error) {
        if (!(error instanceof ConnectionLost)) throw error;
      }
    }
  }

  /** Connects to a member, and settles what was in flight on the previous one. */
  async #reconnect(): Promise<Recovery['kind']> {
    const { runner, connector } = this;
    const old = this.#link;
    old.backend.onClose = undefined;
    old.backend.destroy();
    const decide = (extraCommits: number): Recovery['kind'] => {
      const { state, inFlight, log } = runner;
      const recovery = decideRecovery({
        pin: state.pin,
        extraCommits,
        inFlight,
        transaction: log.state,
      });
      if (recovery.kind === 'close') throw new SessionEnded(recovery.reason, recovery.label);
      return recovery.kind;
    };
    // Fails at once where the commits do not matter.
    decide(0);
    const { isReadOnly } = connector.identity;
    if (!isReadOnly) this.#context.topology.suspect(old.primary, 'slow');
    const recovery = await connector.open(runner.state.schema, async (link) => {
      // Continuing would undo a KILL, and the statement in flight could still commit.
      if (!isReadOnly && link.entry.epoch <= old.entry.epoch)
        throw new SessionEnded('the primary has closed the connection', 'member_closed');
      const kind = decide((await countCommits(link.backend, old.entry)) - old.commits);
      const since = { epoch: old.entry.epoch, beganAt: this.#beganAt };
      this.#hazards = await this.#context.programs.reachableBy(link, since);
      this.#ruleOut('leavesState', 'may have taken a named lock or set a user variable');
      this.#link = link;
      return kind;
    });
    if (recovery === 'abort') this.#abort('not_replayable');
    if (recovery === 'committed') {
      this.#committed = runner.responseIfCommitted?.packets;
      runner.endTransaction(runner.state.status & SESSION_STATUS);
    }
    runner.inFlight = 'nothing';
    runner.previous.moved();
    return recovery;
  }

  #abort(reason: keyof typeof ABORTS): void {
    const connection = this.connector.identity.id;
    this.#context.log.warn({ connection }, `Rolled back a transaction: ${ABORTS[reason]}`);
    this.#context.metrics.abortedTransactions.inc({ reason });
    this.#isAborted = true;
    this.runner.endTransaction(this.runner.state.status & SESSION_STATUS);
  }
}
