import type { Forecast } from '../../../common/deployment/sessions-api.ts';
import type { Primary } from '../../../common/mysql-client/topology/topology.ts';
import type { Recovery } from '../../decide/failover/recovery.ts';
import { SessionEnded } from '../../errors.ts';
import type { Detached } from '../../failover/detached.ts';
import { PRIORITY } from '../../login/queue.ts';
import { Packets } from '../../protocol/packets.ts';
import type { Wire } from '../../protocol/wire.ts';
import type { Command } from '../commands/command.ts';
import { relayFile } from '../commands/file-relay.ts';
import { Runner } from '../commands/runner.ts';
import type { Connector } from '../connection/connector.ts';
import { IdleTimeout } from '../connection/idle-timeout.ts';
import type { Link } from '../connection/link.ts';
import { TagLoan } from '../connection/tag-loan.ts';
import type { Context } from '../context.ts';
import type { SessionState } from '../state/state.ts';
import { Recorder } from '../transaction/recorder.ts';
import { enterEpoch } from './epoch.ts';
import { forecastOf } from './forecast.ts';
import { changeMember, changeSource } from './read-member.ts';
import { isLoss, SessionTransfer } from './transfer.ts';

const SENDS_FILE = 'the client sends the file of LOAD DATA LOCAL only once';

/**
 * Keeps a session connected to a live member. Decides when a command may run, and when the session
 * moves to another member.
 */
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
  #loan: TagLoan | undefined;
  #isBusy = false;
  /** Like `#isBusy`, but false while flow control delays a response. */
  #isServing = false;
  /** Whether a command that has not started yet is waiting for the recovery. */
  #isAwaited = false;
  #isStopped = false;
  /**
   * Whether the running command has requested a LOAD DATA LOCAL file. The client sends the file
   * only once, so the command cannot be replayed.
   */
  #hasRequestedFile = false;

  constructor(connector: Connector, client: Wire, state: SessionState, link: Link) {
    this.#context = connector.context;
    this.connector = connector;
    this.#client = client;
    this.recorder = new Recorder(state, this.#context);
    this.#runner = new Runner(connector, client, this.recorder);
    this.#transfer = new SessionTransfer(connector, this.#runner, this.recorder, link);
    this.#idleTimeout = new IdleTimeout(client);
    if (!connector.identity.isReadOnly) this.#context.failovers.add(this, link.entry.epoch);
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
      !this.recorder.state.isInTransaction &&
      !this.#transfer.aborted.hasPlaceholder &&
      !this.#recovery
    );
  }

  get isQuiet(): boolean {
    if (this.#isStopped) return true;
    const { isInTransaction, pin, isPinnedForGood } = this.recorder.state;
    const isOpen =
      (isInTransaction && !this.#transfer.aborted.hasPlaceholder) || this.link.cursors.size > 0;
    // A switchover need not wait for a read outside a transaction, which can simply be retried.
    if (this.connector.identity.isReadOnly) return !isOpen;
    // Make a switchover wait while the session holds a named lock or a temporary table. Such state
    // cannot move to the new primary, but sessions often release it soon.
    const mayRelease = pin !== undefined && !isPinnedForGood;
    return this.#runner.inFlight === 'nothing' && !isOpen && !mayRelease;
  }

  /** Whether a member is running a command of the client. */
  get isRunning(): boolean {
    return this.#runner.inFlight !== 'nothing' && !this.#recovery && !this.link.backend.isClosed;
  }

  /** What a failover would do to the session now. */
  forecast(): Forecast {
    return forecastOf(
      this.#transfer,
      this.recorder,
      this.#hasRequestedFile ? SENDS_FILE : undefined,
    );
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
    this.#isBusy = this.#isServing = true;
    if (this.recorder.log.state === 'none') this.#transfer.heldSince = performance.now();
    this.#idleTimeout.cancel();
    try {
      return await (this.connector.identity.isReadOnly
        ? this.#read(command)
        : this.#runToEnd(command));
    } catch (error) {
      this.#isStopped = true;
      throw error;
    } finally {
      this.#isBusy = this.#isServing = false;
      this.#loan?.offer();
      this.#idleTimeout.restart();
      if (this.link.backend.isClosed) this.#recoverWhileIdle();
    }
  }

  /**
   * Sends the remaining packets of a response to the client. If the command committed a write, flow
   * control may delay the packets.
   * @returns a promise if the packets are delayed, or undefined if they were sent immediately
   */
  respond(packets: Packets, isDraining: () => boolean): Promise<void> | undefined {
    const { meter } = this.#runner;
    const { due } = meter;
    const { state } = this.recorder;
    // Skip the flow control delay if the session might hold locks, because the delay would block
    // other sessions too. Any session that has used XA might hold locks: after XA PREPARE, the
    // transaction is detached from the session but keeps its locks.
    if (due !== undefined && !state.handles.hasLockedTables && !state.hasUsedXa) {
      const delay = this.#context.flow.delay(due, () => isDraining() || this.#mustRespond());
      if (delay !== undefined) return this.#respondAfter(delay, packets);
      meter.paid();
    }
    this.#client.forward(packets);
    return undefined;
  }

  /**
   * Reconnects a session that lost its member connection while idle. Called before the session's
   * next command.
   * @throws the same errors as {@link settled}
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

  /** See {@link enterEpoch}. */
  follow(primary: Primary): void {
    enterEpoch(this.#context, this.link, primary);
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
    this.#context.failovers.delete(this);
    this.connector.release(this.#finalCommits());
    this.link.backend.onClose = undefined;
    this.recorder.log.clear();
    return this.link;
  }

  /**
   * Counts the transactions committed with this session's GTID tag, the label by which the gateway
   * recognizes the session's commits. Returns undefined if the gateway may have missed a commit.
   */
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
   * Sends a commit's response after a flow control delay. Marks the session as busy meanwhile, so
   * that no recovery starts. A recovery could close the client's connection before the client
   * learns that the commit succeeded.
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
      // Do not run the statement if the client has disconnected, because the client may already
      // have retried the statement on another connection.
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
        const switching = this.#loan?.before(command);
        if (switching !== undefined) {
          await switching;
          continue;
        }
        if (aborted.exists) return await aborted.run(this.link, command);
        this.link.started = command.statement;
        return await this.#runner.run(this.link, command);
      } catch (error) {
        if (!isLoss(error)) throw error;
        this.link.backend.destroy();
        // Mark the transaction as not replayable, because the client sends a LOAD DATA LOCAL file
        // only once. If the LOAD DATA did not commit, the client then gets the retryable deadlock
        // error 1213, even in autocommit mode.
        if (this.#hasRequestedFile) this.recorder.log.abandon(SENDS_FILE);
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
    // Treat unread data from the member as a lost connection, and start a recovery. Between
    // commands, MySQL sends data only when it is about to close the connection.
    if (this.#recovery !== undefined || link.backend.isClosed || link.backend.hasUnread)
      return this.#recover();
    const { hold } = this.#context.switchover;
    const isHeld = hold !== undefined && this.#isNewWork(command) && this.isQuiet;
    if (!this.connector.identity.isReadOnly) return isHeld ? hold : undefined;
    const mayBegin = command.statement?.kind !== 'read' || !this.recorder.state.isPlainAutocommit;
    if (isHeld && mayBegin) return hold;
    if (!this.isBetweenTransactions || command.onlyOn !== undefined) return undefined;
    if (this.connector.identity.isSite === true) return changeSource(this.#context, link);
    return changeMember(this.#context, link, this.recorder, command);
  }

  #barrierFor(command: Command): Promise<void> | undefined {
    const { barrier, holdMs } = this.#context;
    const { primary } = this.link;
    if (barrier.isOpen(primary.epoch) || this.connector.identity.isReadOnly) return undefined;
    if (!this.#isNewWork(command)) return undefined;
    const opened = barrier.wait(primary);
    const halfTimeoutMs = this.recorder.state.waitTimeoutSeconds * 500;
    return halfTimeoutMs > holdMs ? opened : this.link.keepAliveUntil(opened, halfTimeoutMs);
  }

  /**
   * Whether the gateway is allowed to hold a command back during a switchover or failover. A `KILL`
   * or a ping is never held: the gateway waits for open transactions, and an application may not
   * finish its transaction until the `KILL` or ping returns.
   */
  #isNewWork({ statement, onlyOn }: Command): boolean {
    return statement !== undefined && onlyOn === undefined;
  }

  #watch(): void {
    const { link } = this;
    this.#loan = new TagLoan(link, {
      connector: this.connector,
      recorder: this.recorder,
      isServing: () => this.#isServing || this.#isStopped,
      isSettled: () =>
        this.isBetweenTransactions &&
        !this.#transfer.aborted.exists &&
        this.#finalCommits() !== undefined,
    });
    link.backend.onClose = () => this.#recoverWhileIdle();
    link.sendFile = async (request) => {
      this.#hasRequestedFile = true;
      if (!(await relayFile(request, this.#client, link.backend))) link.started = undefined;
    };
  }

  /**
   * Handles an idle session's loss of its connection to a member. Normally the session reconnects
   * later. Recovery starts at once in two cases:
   * - The session has an open transaction, which must be replayed before other sessions lock the
   * same rows.
   * - The session held a lock, and the client must learn that the lock is lost.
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
   * Starts the session's recovery, or returns the recovery in progress. A failed recovery's promise
   * stays stored, so that every later command fails too.
   */
  #recover(): Promise<void> {
    return (this.#recovery ??= this.#move());
  }

  async #move(): Promise<void> {
    const priority = (): number =>
      this.#isBusy || this.#isAwaited ? PRIORITY.session : PRIORITY.idle;
    const count = (outcome: Recovery['kind']): void => {
      this.#context.metrics.recoveries.inc({ outcome });
      this.#context.failovers.recovered(this, outcome, this.link.entry.epoch);
    };
    try {
      if (this.#runner.inFlight === 'nothing')
        this.#idleTimeout.passOn(this.link.backend, this.#isBusy);
      count(await this.#transfer.move(priority));
    } catch (error) {
      count('close');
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
