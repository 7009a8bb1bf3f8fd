import type { Situation } from '../decide/recovery.ts';
import { ConnectionLost, SessionEnded } from '../errors.ts';
import { COM, SESSION_STATUS, STATUS } from '../protocol/constants.ts';
import { eofPacket, okPacket, queryPacket } from '../protocol/packets.ts';
import { emptyResponse, setStatus, type Response, type Sink } from '../protocol/response.ts';
import type { Wire } from '../protocol/wire.ts';
import type { Replays } from '../replays.ts';
import type { Command } from './command.ts';
import { countCommits, type Exchange, type Link } from './link.ts';
import { PreviousResults } from './previous.ts';
import { repeats } from './replay.ts';
import type { SessionState } from './state.ts';
import { Digest, TransactionLog } from './transaction-log.ts';

const BEGIN = queryPacket('BEGIN');
const COMMIT: Command = { packet: queryPacket('COMMIT') };
const ROLLBACK: Command = { packet: queryPacket('ROLLBACK') };
/** Session tracking reports the value. An OK packet cannot tell an explicit ID from a generated one. */
const REPORT_LAST_INSERT_ID = queryPacket('SET last_insert_id = LAST_INSERT_ID()');

/** Runs a session's commands on its current member, and records what a recovery needs. */
export class Runner {
  readonly state: SessionState;
  readonly log: TransactionLog;
  readonly previous = new PreviousResults();
  inFlight: Situation['inFlight'] = 'nothing';
  /** With a commit in flight: the client's response if it has succeeded. */
  responseIfCommitted: Response | undefined;
  readonly #client: Wire;
  /** The open transaction may have changed `LAST_INSERT_ID()`. */
  #hasInserted = false;
  /** Its value at the end of the transaction, once the member has reported it. */
  #reportedInsertId: string | undefined;

  constructor(client: Wire, state: SessionState, replays: Replays) {
    [this.#client, this.state, this.log] = [client, state, new TransactionLog(replays)];
  }

  /** @returns the rest of the client's response. @throws ConnectionLost, SessionEnded */
  async run(link: Link, requested: Command): Promise<readonly Buffer[]> {
    // It may have given up while it was held, and sent the statement again elsewhere.
    if (this.#client.isClosed) throw new SessionEnded('the client has left');
    const plan = this.previous.plan(requested, this.state.isLastInsertIdLost);
    if ('respond' in plan) return plan.respond;
    const { state } = this;
    const { send: command, repeatFirst } = plan;
    this.inFlight = 'statement';
    if (repeatFirst !== undefined && !(await repeats(link, state, repeatFirst)))
      throw new SessionEnded('FOUND_ROWS() was lost in a failover', 'result_lost');
    const isAutocommit = !state.isInTransaction && (state.status & STATUS.autocommit) !== 0;
    const { kind, pin, uses = [] } = command.statement ?? {};
    // BEGIN would overwrite the other results.
    const canWrap = uses.every((use) => use === 'lastInsertId') && (state.pin ?? pin) === undefined;
    // ROLLBACK would end a SET TRANSACTION, which a failed statement may not.
    const isWrapped = kind === 'write' && isAutocommit && canWrap && !state.hasNextTransaction;
    const { packets } = await (isWrapped
      ? this.#wrapped(link, command)
      : this.#plain(link, command));
    this.inFlight = 'nothing';
    return packets;
  }

  /** The transaction has ended, by a commit or a rollback. */
  endTransaction(status: number): void {
    const { state } = this;
    this.log.clear();
    state.endTransaction(status);
    if (this.#hasInserted) state.setLastInsertId(this.#reportedInsertId);
    this.#hasInserted = false;
    this.#reportedInsertId = undefined;
  }

  async #plain(link: Link, command: Command): Promise<Response> {
    const { state } = this;
    const { statement } = command;
    const kind = statement?.kind;
    const wasOpen = state.isInTransaction;
    const commitsOnce = wasOpen ? kind === 'commit' : kind === 'ddl';
    if (commitsOnce) {
      const status = state.status & SESSION_STATUS;
      this.previous.ran(0n, 0, true);
      this.#commitInFlight({
        ...emptyResponse(status),
        affectedRows: 0n,
        packets: [okPacket(status)],
      });
    }
    const digest = new Digest();
    const mayBeRepeated =
      wasOpen || !(state.status & STATUS.autocommit) || statement?.calculatesFoundRows === true;
    const response = await link.exchange(command, state, {
      ...((kind === 'commit' || kind === 'rollback') && this.#reportingInsertId()),
      // The client of a pinned session may have turned off the tracking of commits.
      commits: commitsOnce || (state.pin !== undefined && kind !== 'read' && kind !== undefined),
      sink: this.#sink(mayBeRepeated ? digest : undefined),
    });
    const mayHaveCommitted = kind !== undefined && kind !== 'read' && kind !== 'write';
    const warnings =
      response.error !== undefined && mayHaveCommitted ? await this.#recount(link) : undefined;
    const hasChangedSettings = state.observe(command, response);
    this.#record(command, response, link.hasPinged);
    if (command.packet[0] === COM.ping) return response;
    if (warnings !== undefined) this.#keepWarnings(warnings, response.status);

    if (!state.isInTransaction) {
      if (wasOpen) this.endTransaction(response.status);
      else if (this.#hasInserted) [state.lastInsertId, this.#hasInserted] = [undefined, false];
      this.#logEarlySavepoint(command, response);
    } else if (hasChangedSettings && kind !== 'begin') this.log.abandon();
    // It has ended one transaction, and begun another.
    else if (response.tracked.gtid !== undefined || (wasOpen && kind === 'begin'))
      this.log.abandon();
    else if (this.#writesLostResult(command)) this.log.abandon();
    else if (statement !== undefined) this.log.add(command, response, digest);

    if (
      kind === 'read' &&
      response.error === undefined &&
      statement?.calculatesFoundRows === true
    ) {
      const logged = this.log.entries.at(-1);
      const own = (): string => digest.add(response.packets).value();
      this.previous.calculatedFoundRows({
        command,
        insertId: 0n,
        digest: logged?.command === command ? logged.digest : own(),
      });
    }
    return response;
  }

  /** An autocommit write gets a transaction, so that its response is known before it commits. */
  async #wrapped(link: Link, command: Command): Promise<Response> {
    const { state } = this;
    const status = state.status & SESSION_STATUS;
    const response = await link.exchange(command, state, { before: [BEGIN], sink: this.#sink() });
    const hasWarnings = response.error !== undefined || response.warnings > 0;
    const warnings = hasWarnings ? await link.backend.query('SHOW WARNINGS') : undefined;
    // Until the commit, a recovery runs the statement again, so the session has no transaction.
    state.observe(command, {
      ...response,
      status,
      tracked: { ...response.tracked, characteristics: undefined },
    });
    this.#record(command, response, true);
    if (warnings !== undefined) this.#keepWarnings(warnings, status);

    const commits = response.error === undefined;
    if (commits) {
      setStatus(response, status);
      this.#commitInFlight(response);
    }
    const end = await link.exchange(commits ? COMMIT : ROLLBACK, state, {
      ...this.#reportingInsertId(),
      commits,
    });
    this.endTransaction(status);
    return end.error === undefined ? response : end;
  }

  /**
   * MySQL does not report the commit of a statement that then fails, such as the implicit one before
   * DDL. Uncounted, it would be mistaken for a later commit in flight.
   * @returns the warnings, which counting clears
   */
  async #recount(link: Link): Promise<Response> {
    if (this.inFlight === 'commit') this.inFlight = 'statement';
    const warnings = await link.backend.query('SHOW WARNINGS');
    link.commits = await countCommits(link.backend, link.entry);
    this.previous.overwroteFoundRows();
    return warnings;
  }

  /** Without autocommit, a savepoint can precede the statement that opens its transaction. */
  #logEarlySavepoint(command: Command, response: Response): void {
    const { kind, isSavepoint } = command.statement ?? {};
    const mayHaveEnded =
      kind === 'commit' || kind === 'rollback' || kind === 'ddl' || kind === 'other';
    if (mayHaveEnded || response.status & STATUS.autocommit) this.log.clear();
    else if (isSavepoint === true) this.log.add(command, response, new Digest());
  }

  /** A replay could write another value, and the response would not show it. */
  #writesLostResult({ statement }: Command): boolean {
    if (statement === undefined || statement.kind === 'read') return false;
    const isKnown = this.state.lastInsertId !== undefined;
    return statement.uses.some((use) => use !== 'lastInsertId' || !isKnown);
  }

  #keepWarnings({ packets }: Response, status: number): void {
    this.previous.keepWarnings([...packets.slice(0, -1), eofPacket(status)]);
  }

  #commitInFlight(response: Response): void {
    if (this.inFlight !== 'streaming')
      [this.inFlight, this.responseIfCommitted] = ['commit', response];
  }

  #record(command: Command, response: Response, isRowCountLost: boolean): void {
    const { kind, setsLastInsertId = false } = command.statement ?? {};
    this.previous.observe(command, response, isRowCountLost);
    // It may have inserted rows before it failed. Without autocommit, that opens a transaction.
    const hasFailedWrite =
      response.error !== undefined &&
      (kind === 'write' || kind === 'batch') &&
      (response.status & (STATUS.inTransaction | STATUS.autocommit)) !== 0;
    this.#hasInserted ||= response.insertId !== 0n || setsLastInsertId || hasFailedWrite;
  }

  #reportingInsertId(): Exchange {
    this.#reportedInsertId = undefined;
    if (!this.#hasInserted || this.state.pin !== undefined) return {};
    const onBefore = ({ tracked }: Response): void => {
      const [, value] = tracked.variables.find(([name]) => name === 'last_insert_id') ?? [];
      this.#reportedInsertId = value?.toString();
    };
    return { before: [REPORT_LAST_INSERT_ID], onBefore };
  }

  #sink(digest?: Digest): Sink {
    return async (packets) => {
      this.inFlight = 'streaming';
      digest?.add(packets);
      this.#client.reply(packets);
      await this.#client.drained();
      if (this.#client.isClosed) throw new ConnectionLost();
    };
  }
}
