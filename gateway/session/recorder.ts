import type { Statement } from '../decide/statement.ts';
import { ERRNO, SESSION_STATUS, STATUS } from '../protocol/constants.ts';
import { LARGE_BYTES } from '../protocol/large-command.ts';
import { queryPacket } from '../protocol/packets.ts';
import type { Response } from '../protocol/response.ts';
import type { Command } from './command.ts';
import type { Context } from './context.ts';
import type { Step } from './link.ts';
import { PreviousResults, REPORT_LAST_INSERT_ID, reportedInsertId } from './previous.ts';
import type { SessionState } from './state.ts';
import {
  TransactionLog,
  type Digest,
  type Execution,
  type LoggedCommand,
} from './transaction-log.ts';
import { UsedNames } from './used-names.ts';
import type { Warnings } from './warnings.ts';

const REPORT = queryPacket(REPORT_LAST_INSERT_ID);

/** Keeps all that a recovery needs to know of a session's responses. It does no I/O. */
export class Recorder {
  readonly state: SessionState;
  readonly log: TransactionLog;
  readonly usedNames: UsedNames;
  readonly previous = new PreviousResults();
  /** The previous statement, if it had `SQL_CALC_FOUND_ROWS` and was in no transaction. */
  foundRowsQuery: Pick<LoggedCommand, 'command' | 'digest'> | undefined;
  /** The open transaction may have changed `LAST_INSERT_ID()`. */
  #hasInserted = false;
  /** Its value at the end of the transaction, once the member has reported it. */
  #reportedInsertId: string | undefined;
  readonly #report: Step = {
    packet: REPORT,
    accepts: (response) => {
      this.#reportedInsertId = reportedInsertId(response);
      return true;
    },
  };

  constructor(state: SessionState, { logMemory, programs }: Context) {
    [this.state, this.log] = [state, new TransactionLog(logMemory)];
    this.usedNames = new UsedNames(programs);
  }

  /** @param digest has the packets that were sent before the rest of the response */
  record(command: Command, response: Response, digest: Digest, elapsedMs: number): void {
    const { state, log, previous } = this;
    const isSingle = response.results === (response.error === undefined ? 1 : 0);
    const statement = (isSingle ? command.statement?.ifSingle : undefined) ?? command.statement;
    const wasOpen = state.isInTransaction;
    const rowCountBefore = previous.rowCount;
    const hasChangedSettings = state.observe(statement, response);
    previous.observe(command, response);
    if (statement !== undefined) this.#noteEffects(statement, response);
    if (!state.isInTransaction) this.#updateLastInsertId();
    if (wasOpen && !state.isInTransaction) log.clear();
    // Preparing it creates the variable, whose type then affects other statements.
    if (command.preparing?.pin === 'a user variable') state.pinTo(command.preparing.pin);
    if (statement === undefined) return;

    if (statement.isDiagnostic !== true) this.foundRowsQuery = undefined;
    const execution = { command, statement, rowCountBefore, elapsedMs };
    const isBegin = statement.kind === 'begin';
    const hasEndedAnother = response.tracked.gtids.length > 0 || (wasOpen && isBegin);
    if (!state.isInTransaction) this.#recordOutside(execution, response, digest);
    else if (hasEndedAnother || (hasChangedSettings && !isBegin)) log.abandon();
    // Other sessions may have changed the rows from which it chose.
    else if (statement.choosesRows === true && state.mayLackGapLocks) log.abandon();
    else log.add(execution, response, digest);
  }

  /** For a wrapped write. Until it commits, a recovery runs it again, so it opens no transaction. */
  recordUncommitted({ statement }: Command, response: Response): void {
    const { status } = this.state;
    const tracked = { ...response.tracked, characteristics: undefined };
    this.state.observe(statement, { ...response, status, tracked });
    if (statement !== undefined) this.#noteEffects(statement, response);
  }

  /** For a command whose transaction has ended, and whose results the member does not have. */
  recordEnd(command: Command, response: Response, kept?: Warnings): void {
    this.previous.observe(command, response);
    this.previous.overwritten(kept);
    this.endTransaction();
  }

  /** The transaction has ended, by a commit or a rollback. */
  endTransaction(): void {
    this.log.clear();
    this.foundRowsQuery = undefined;
    this.state.endTransaction(this.state.status & SESSION_STATUS);
    this.#updateLastInsertId();
  }

  /** What precedes a COMMIT or a ROLLBACK. */
  beforeEnd(): readonly Step[] {
    this.#reportedInsertId = undefined;
    return this.#hasInserted && this.state.pin === undefined ? [this.#report] : [];
  }

  /** Without autocommit, a savepoint can precede the statement that opens its transaction. */
  #recordOutside(execution: Execution, response: Response, digest: Digest): void {
    const { command, statement } = execution;
    const { kind, isSavepoint, calculatesFoundRows } = statement;
    const isManual = !(response.status & STATUS.autocommit);
    const mayHaveEnded =
      kind === 'commit' || kind === 'rollback' || kind === 'ddl' || kind === 'other';
    if (isManual && isSavepoint === true) this.log.add(execution, response, digest);
    else if (!isManual || (mayHaveEnded && kind !== 'other' && response.error === undefined))
      this.log.clear();
    else if (mayHaveEnded && this.log.state !== 'none') this.log.abandon();
    const isSmall = command.packet.length < LARGE_BYTES;
    if (calculatesFoundRows === true && response.error === undefined && isSmall)
      this.foundRowsQuery = { command, digest: digest.add(response.packets).value() };
  }

  #noteEffects(
    { kind, names, setsLastInsertId }: Statement,
    { error, status, insertId }: Response,
  ): void {
    if (this.state.pin === undefined) this.usedNames.add(names, this.state.schema);
    // Without autocommit, a write that has reached a table has opened a transaction.
    const hasBegun =
      (status & (STATUS.inTransaction | STATUS.autocommit)) !== 0 ||
      error?.errno === ERRNO.deadlock;
    const mayHaveInserted =
      kind === 'other' || ((kind === 'write' || kind === 'batch') && hasBegun);
    if (insertId !== 0n || setsLastInsertId === true || (error !== undefined && mayHaveInserted))
      [this.#hasInserted, this.#reportedInsertId] = [true, undefined];
  }

  #updateLastInsertId(): void {
    if (this.#hasInserted) this.state.setLastInsertId(this.#reportedInsertId);
    [this.#hasInserted, this.#reportedInsertId] = [false, undefined];
  }
}
