import type { Detached } from '../../detached.ts';
import { SessionEnded } from '../../errors.ts';
import { PRIORITY } from '../../login/queue.ts';
import { Packets } from '../../protocol/packets.ts';
import type { Wire } from '../../protocol/wire.ts';
import type { Command } from '../commands/command.ts';
import { relayFile } from '../commands/file-relay.ts';
import { Runner } from '../commands/runner.ts';
import type { Connector } from '../connection/connector.ts';
import { IdleTimeout } from '../connection/idle-timeout.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { SessionState } from '../state/state.ts';
import { Recorder } from '../transaction/recorder.ts';
import { changeMember } from './read-member.ts';
import { isLoss, SessionTransfer } from './transfer.ts';

/** Keeps a session on a live member: it decides when a command may run, and when the session moves. */
export class RecoveryCoordinator {
  readonly recorder: Recorder;
  readonly connector: Connector;
  /** Called when the session has ended while no command was running. */
  onEnd: (error: unknown) => void = () => undefined;
  readonly #context: Context;
  readonly #client: Wire;
  readonly #runner: Runner;
  readonly #transfer: SessionTransfer;
  readonly #idleTimeout: IdleTimeout;
  #detached: Detached | undefined;
  #recovery: Promise<void> | undefined;
  #isBusy = false;
  /** Whether a command that has not started yet is waiting for the recovery. */
  #isAwaited = false;
  #isStopped = false;
  /** The command in flight has asked the client for a file, which the client does not send twice. */
  #hasRequestedFile = false;

  constructor(connector: Connector, client: Wire, state: SessionState, link: Link) {
    this.#context = connector.context;
    this.connector = connector;
    this.#client = client;
    this.recorder = new Recorder(state, this.#context);
    this.#runner = new Runner(this.#context, client, this.recorder);
    this.#transfer = new SessionTransfer(connector, this.#runner, this.recorder, link);
    this.#idleTimeout = new IdleTimeout(client);
    this.#watch();
    // If the client disconnects during a command, close the member connection too, which ends any
    // lock wait there and frees the session's locks.
    client.onClose = () => {
      if (this.#isBusy && !this.#runner.isWrapping) this.link.backend.end();
    };
  }

  get link(): Link {
    return this.#transfer.link;
  }

  /** Whether the session lost its member while idle, and has not reconnected yet. */
  get isDetached(): boolean {
    return this.#detached !== undefined;
  }

  /** Whether the client believes that it has no open transaction. */
  get isBetweenTransactions(): boolean {
    return (
      !this.recorder.state.isInTransaction && !this.#transfer.aborted.hasStandIn && !this.#recovery
    );
  }

  get isQuiet(): boolean {
    const { isInTransaction, pin, isPinnedForGood } = this.recorder.state;
    const isOpen =
      (isInTransaction && !this.#transfer.aborted.hasStandIn) || this.link.cursors.size > 0;
    // A switchover need not wait for a read outside a transaction, which can simply be retried.
    if (this.connector.identity.isReadOnly) return !isOpen;
    // A switchover also waits for a named lock or a temporary table, which is often short-lived.
    const mayRelease = pin !== undefined && !isPinnedForGood;
    return this.#runner.inFlight === 'nothing' && !isOpen && !mayRelease;
  }

  mustReplayIn(epoch: number): boolean {
    const isReplayable =
      this.recorder.log.state === 'replayable' && this.#runner.inFlight !== 'streaming';
    return isReplayable && !this.#hasRequestedFile && this.#transfer.heldEpoch < epoch;
  }

  /**
   * Runs a client command, across failovers if necessary.
   * @returns the response packets that have not been streamed yet
   * @throws SessionEnded, ServerError
   */
  async serve(command: Command): Promise<Packets> {
    this.#isBusy = true;
    this.#idleTimeout.cancel();
    try {
      return await (this.connector.identity.isReadOnly
        ? this.#read(command)
        : this.#runToEnd(command));
    } catch (error) {
      this.#isStopped = true;
      throw error;
    } finally {
      this.#isBusy = false;
      this.#idleTimeout.restart();
      if (this.link.backend.isClosed) this.#recoverWhileIdle();
    }
  }

  /**
   * Sends the rest of a response, after any delay that flow control imposes on its commit.
   * @returns undefined if the response was sent immediately
   */
  respond(packets: Packets, isDraining: () => boolean): Promise<void> | undefined {
    const { meter } = this.#runner;
    const { due } = meter;
    const { state } = this.recorder;
    // Do not delay a session that may hold locks. That includes any session that has used XA,
    // because a prepared XA transaction keeps its locks outside of the session.
    if (due !== undefined && !state.handles.hasLockedTables && !state.hasUsedXa) {
      const delay = this.#context.flow.delay(due, () => isDraining() || this.#mustRespond());
      if (delay !== undefined) return this.#respondAfter(delay, packets);
      meter.paid();
    }
    this.#client.forward(packets);
    return undefined;
  }

  /**
   * Reconnects a session that lost its member while idle, before its next command.
   * @throws as {@link settled}
   */
  attach(): Promise<void> {
    this.#context.metrics.heldStatements.inc();
    return this.settled();
  }

  /**
   * Waits, on behalf of a command, until the session is connected to a member.
   * @throws SessionEnded, ServerError
   */
  async settled(): Promise<void> {
    while (this.#recovery !== undefined || this.isDetached) {
      this.#idleTimeout.cancel();
      this.#isAwaited = true;
      await this.#recover();
    }
    this.#isAwaited = false;
  }

  /**
   * Closes a connection from an earlier epoch, which a frozen or isolated primary would never
   * close.
   */
  leaveBefore(epoch: number): void {
    if (this.link.entry.epoch < epoch) this.link.abandon();
  }

  /**
   * Disconnects an idle session from the primary ahead of a switchover. The client stays connected.
   */
  release(): void {
    const { link } = this;
    if (this.#finalCommits() === undefined || link.backend.hasUnread) return;
    if (this.recorder.log.state !== 'none' || link.cursors.size > 0) return;
    link.release();
    this.#recoverWhileIdle();
  }

  /** Ends the session, and returns its connection to the caller. */
  async stop(): Promise<Link> {
    this.#isStopped = true;
    this.#isAwaited = true;
    this.#idleTimeout.cancel();
    await this.#recovery?.catch(() => undefined);
    this.#endDetachment();
    this.connector.release(this.#finalCommits());
    this.link.backend.onClose = undefined;
    this.recorder.log.clear();
    return this.link;
  }

  /** The final commit count of the session's tag, or undefined if a commit may be unreported. */
  #finalCommits(): number | undefined {
    const { commits, backend } = this.link;
    const { state, usedNames } = this.recorder;
    const isIdle = this.#runner.inFlight === 'nothing' && !backend.isClosed && !this.#recovery;
    const isTracked = (state.pin ?? usedNames.statefulProgram()) === undefined;
    return isIdle && isTracked && commits.isExact ? commits.value : undefined;
  }

  #mustRespond(): boolean {
    const isLost = this.#recovery !== undefined || this.link.backend.isClosed;
    return isLost || this.#client.isClosed || this.#context.switchover.hold !== undefined;
  }

  /**
   * Sends a delayed response. The session stays busy meanwhile, so that the client learns of its
   * commit before a recovery can close the connection.
   */
  async #respondAfter(delay: Promise<void>, packets: Packets): Promise<void> {
    this.#isBusy = true;
    await delay;
    this.#runner.meter.paid();
    this.#client.forward(packets);
    this.#isBusy = false;
    if (this.link.backend.isClosed && !this.#client.isClosed) this.#recoverWhileIdle();
  }

  async #read(command: Command): Promise<Packets> {
    const { replicas } = this.#context;
    await replicas.use();
    using _ = replicas.watch(
      () => this.link.backend.member,
      () => this.link.abandon(),
    );
    return await this.#runToEnd(command);
  }

  async #runToEnd(command: Command): Promise<Packets> {
    let wasHeld = false;
    for (;;) {
      // Do not run the statement of a disconnected client, which may already have retried it
      // elsewhere.
      if (this.#client.isClosed) throw new SessionEnded('the client has left');
      const { committed, aborted } = this.#transfer;
      this.#transfer.committed = undefined;
      if (committed !== undefined) return Packets.of(committed);
      const hold = this.#holdFor(command);
      if (hold !== undefined && !wasHeld) this.#context.metrics.heldStatements.inc();
      wasHeld ||= hold !== undefined;
      const wait = hold ?? this.#barrierFor(command);
      if (wait !== undefined) {
        await wait;
        continue;
      }
      if (command.onlyOn !== undefined && command.onlyOn !== this.link.backend)
        throw new SessionEnded('the thread that it kills was on the previous member');
      try {
        if (aborted.exists) return await aborted.run(this.link, command);
        this.link.started = command.statement;
        return await this.#runner.run(this.link, command);
      } catch (error) {
        if (!isLoss(error)) throw error;
        this.link.backend.destroy();
        // A LOAD DATA LOCAL cannot be replayed, because the client sends its file only once. Unless
        // the load has committed, the client gets error 1213, even in autocommit mode.
        if (this.#hasRequestedFile) this.recorder.log.abandon();
      } finally {
        this.#hasRequestedFile = false;
      }
    }
  }

  /**
   * Returns a promise if the command must wait for a recovery, a switchover or a lagging replica.
   */
  #holdFor(command: Command): Promise<void> | undefined {
    const { link } = this;
    // A member sends unsolicited data only to announce that it is closing the connection.
    if (this.#recovery !== undefined || link.backend.isClosed || link.backend.hasUnread)
      return this.#recover();
    const { hold } = this.#context.switchover;
    const isHeld = hold !== undefined && this.#isNewWork(command) && this.isQuiet;
    if (!this.connector.identity.isReadOnly) return isHeld ? hold : undefined;
    const mayBegin = command.statement?.kind !== 'read' || !this.recorder.state.isPlainAutocommit;
    if (isHeld && mayBegin) return hold;
    if (!this.isBetweenTransactions || command.onlyOn !== undefined) return undefined;
    return changeMember(this.#context, link, this.recorder, command);
  }

  #barrierFor(command: Command): Promise<void> | undefined {
    const { barrier } = this.#context;
    const { primary } = this.link;
    if (barrier.isOpen(primary.epoch) || this.connector.identity.isReadOnly) return undefined;
    return this.#isNewWork(command) ? barrier.wait(primary) : undefined;
  }

  /**
   * Whether a command may be held. A `KILL` or a ping is not held, because an open transaction may
   * be waiting for it.
   */
  #isNewWork({ statement, onlyOn }: Command): boolean {
    return statement !== undefined && onlyOn === undefined;
  }

  #watch(): void {
    const { link } = this;
    link.backend.onClose = () => this.#recoverWhileIdle();
    link.sendFile = async (request) => {
      this.#hasRequestedFile = true;
      if (!(await relayFile(request, this.#client, link.backend))) link.started = undefined;
    };
  }

  /**
   * Handles the loss of an idle session's connection. An open transaction must be replayed before
   * other sessions lock its rows, and a client must learn that it has lost a lock. Any other
   * session is detached, and reconnects later.
   */
  #recoverWhileIdle(): void {
    if (this.#isBusy || this.#isStopped || this.isDetached) return;
    const { state, log } = this.recorder;
    this.#idleTimeout.takeOver(state.waitTimeoutSeconds, (error) => this.onEnd(error));
    const canWait = log.state === 'none' && state.pin === undefined;
    if (!canWait || this.link.backend.hasUnread) void this.#recoverOrEnd();
    else this.#detach();
  }

  #detach(): void {
    const { link, connector } = this;
    const { topology, detached } = this.#context;
    const session: Detached = {
      isMemberServing: () => connector.isServing(link.backend.member),
      memberHasFailed: () => void (link.isAbandoned = true),
      move: async () => {
        if (this.#detached === session) await this.#recoverOrEnd();
      },
    };
    this.#detached = session;
    detached.add(session, link.isAbandoned ? undefined : link.backend.member);
    if (link.entry.isWriter) topology.suspect(link.primary, 'slow');
  }

  #endDetachment(): void {
    if (this.#detached !== undefined) this.#context.detached.delete(this.#detached);
    this.#detached = undefined;
  }

  async #recoverOrEnd(): Promise<void> {
    if (this.#recovery !== undefined || this.#isStopped) return;
    await this.#recover().catch((error) => this.onEnd(error));
  }

  /**
   * Starts or joins the session's recovery. A rejected promise is kept, so that no later command
   * runs.
   */
  #recover(): Promise<void> {
    return (this.#recovery ??= this.#move());
  }

  async #move(): Promise<void> {
    const priority = (): number =>
      this.#isBusy || this.#isAwaited ? PRIORITY.session : PRIORITY.idle;
    const { recoveries } = this.#context.metrics;
    try {
      if (this.#runner.inFlight === 'nothing')
        this.#idleTimeout.passOn(this.link.backend, this.#isBusy);
      recoveries.inc({ outcome: await this.#transfer.move(priority) });
    } catch (error) {
      recoveries.inc({ outcome: 'close' });
      this.recorder.log.clear();
      throw error;
    } finally {
      this.#endDetachment();
    }
    this.#recovery = undefined;
    this.#watch();
    if (this.link.backend.isClosed) this.#recoverWhileIdle();
  }
}
