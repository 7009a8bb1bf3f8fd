import type { Statement } from '../../decide/statements/statement.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../../errors.ts';
import { SWITCH_TAG } from '../../procedures/sessions.ts';
import { COM, ERRNO, STATUS } from '../../protocol/constants.ts';
import { join } from '../../protocol/packets.ts';
import { isBeyondOwn } from '../../tags/pool.ts';
import type { Borrower, SharedTags } from '../../tags/shared.ts';
import type { Command } from '../commands/command.ts';
import { CommitCount } from '../transaction/commit-count.ts';
import type { Recorder } from '../transaction/recorder.ts';
import type { Connector } from './connector.ts';
import type { Link } from './link.ts';

/** How often the switch is tried after `KILL QUERY`, or after the account has lost its privilege. */
const ATTEMPTS = 3;
/** The errors of an account that lacks the privilege, or of an unfinished upgrade. */
const NOT_ADMITTED = new Set<number>([ERRNO.procedureAccessDenied, ERRNO.noSuchProcedure]);
/** Removes the error of the gateway's statement from the session. */
const CLEAR_ERROR = 'SET @holdfast.report = NULL';

/** What a loan needs to know about its session. */
export interface Session {
  readonly connector: Connector;
  readonly recorder: Recorder;
  /** Whether a command is being served. */
  readonly isServing: () => boolean;
  /** Whether the session has no transaction, and the gateway has counted all of its commits. */
  readonly isSettled: () => boolean;
}

/** Moves one connection from its own GTID tag to shared ones. See docs/internals/gateway.md. */
export class TagLoan {
  readonly #link: Link;
  readonly #session: Session;
  #mayBorrow: boolean;
  #borrower: Borrower | undefined;
  /**
   * A `CALL` deselects a default database that has been dropped, whereas a stock session uses it
   * again once it is recreated. Set while the gateway must keep trying to select it.
   */
  #lostSchema: { triedBefore?: Command } | undefined;

  constructor(link: Link, session: Session) {
    this.#link = link;
    this.#session = session;
    this.#mayBorrow = isBeyondOwn(link.entry.tag);
  }

  /**
   * Switches the connection to a shared tag, if the command needs that.
   * @returns undefined if the command can run as it is
   * @throws ConnectionLost, SessionEnded, ServerError
   */
  before(command: Command): Promise<void> | undefined {
    const { packet, statement } = command;
    if (!this.#mayBorrow || packet[0] === COM.ping || statement?.isDiagnostic === true)
      return undefined;
    const isNeeded =
      this.#borrower === undefined
        ? statement !== undefined && this.#leadsToCommit(statement) && this.#canSwitch()
        : this.#link.hasLostTag;
    const shared = isNeeded ? this.#link.entry.tagPool?.sharedTags() : undefined;
    if (shared?.isOpenTo(this.#account) === true) return this.#switch(shared);
    if (this.#lostSchema === undefined || this.#lostSchema.triedBefore === command)
      return undefined;
    this.#lostSchema.triedBefore = command;
    return this.#selectSchema();
  }

  /** Lets another session take the tag until this one's next command. */
  offer(): void {
    if (this.#borrower !== undefined) this.#link.entry.tagPool?.sharedTags()?.offer(this.#borrower);
  }

  /** A wrong guess costs only a round trip or a tag. */
  #leadsToCommit({ kind, isReadOnly, callsRoutine, usesNamedLock, names }: Statement): boolean {
    const isManual = (this.#session.recorder.state.status & STATUS.autocommit) === 0;
    const mayWrite = isReadOnly !== true || kind === 'other' || callsRoutine === true;
    // After these, a write could not switch any more.
    const isLastChance =
      kind === 'begin' || usesNamedLock === true || (kind === 'set' && names.has('transaction'));
    return isManual || mayWrite || isLastChance;
  }

  get #account(): string {
    return this.#session.connector.identity.account.user.toString('latin1');
  }

  async #selectSchema(): Promise<void> {
    const { backend } = this.#link;
    const { previous, state } = this.#session.recorder;
    await previous.keep(backend);
    backend.send([join([COM.initDb], state.schema)]);
    const errno = await backend.succeeded().then(() => undefined, errnoOf);
    if (errno !== ERRNO.unknownDatabase) this.#lostSchema = undefined;
    if (errno !== undefined) await backend.query(CLEAR_ERROR);
  }

  /** Whether a `CALL` would work now, and the gateway could hide it from the client. */
  #canSwitch(): boolean {
    const { state, log, previous } = this.#session.recorder;
    if (log.state !== 'none' || state.hasNextTransaction || this.#link.cursors.size > 0)
      return false;
    const canRestoreRowCount = state.isPlainAutocommit || (previous.rowCount ?? 0n) <= 0n;
    return canRestoreRowCount && this.#session.isSettled();
  }

  readonly #giveUp = (): number | undefined => {
    if (this.#link.backend.isClosed || this.#session.isServing() || !this.#canSwitch())
      return undefined;
    this.#link.hasLostTag = true;
    return this.#link.commits.value;
  };

  async #switch(shared: SharedTags): Promise<void> {
    const link = this.#link;
    const { connector, recorder } = this.#session;
    const { backend, entry, primary, commits: before } = link;
    const sign = await connector.context.tickets.signerFor(primary);
    await recorder.previous.keep(backend);
    const isFirst = this.#borrower === undefined;
    const own = { name: entry.tag, commits: before.value };
    this.#borrower ??= { own, account: this.#account, giveUp: this.#giveUp };
    const { name: tag, commits } = shared.lend(this.#borrower);
    // Before the call, so that a failover during it counts a tag that no other session uses.
    link.countUnder(new CommitCount({ ...entry, tag }, commits));
    const ticket = sign(`shared ${tag}`, backend.connectionId);
    const sql = `CALL ${SWITCH_TAG}(${entry.epoch}, _binary'${tag}', _binary'${ticket}')`;
    for (let attempt = 1; ; attempt += 1) {
      const errno = await this.#call(sql);
      if (errno === undefined) return;
      const admitted = NOT_ADMITTED.has(errno) ? connector.admit(primary) : undefined;
      const hasNotRun = admitted !== undefined || errno === ERRNO.userLimitReached;
      if (hasNotRun && isFirst && attempt === 1) {
        // An account from an earlier release lacks the privilege. Waiting for the grant could
        // deadlock with a global read lock, so this connection keeps its own tag.
        admitted?.catch(() => undefined);
        shared.settle(entry.tag, () => commits);
        link.countUnder(before);
        [this.#borrower, this.#mayBorrow] = [undefined, false];
        return void (await backend.query(CLEAR_ERROR).catch(errnoOf));
      }
      if (attempt === ATTEMPTS) throw new SessionEnded(`its GTID tag was refused with ${errno}`);
      await admitted;
    }
  }

  /** @returns the error number, if the call fails */
  async #call(sql: string): Promise<number | undefined> {
    const { backend } = this.#link;
    const outcome = await backend.query(sql).catch(errnoOf);
    if (typeof outcome === 'number') return outcome;
    if (outcome.warnings > 0 && this.#session.recorder.state.schema.length > 0)
      this.#lostSchema = {};
    return undefined;
  }
}

function errnoOf(error: unknown): number {
  if (!(error instanceof ServerError)) throw error;
  if (error.errno === ERRNO.serverShutdown) throw new ConnectionLost();
  return error.errno;
}
