import { executedForm, type Statement } from '../../decide/statement.ts';
import { ERRNO, SESSION_STATUS, STATUS } from '../../protocol/constants.ts';
import { LARGE_BYTES } from '../../protocol/large-command.ts';
import { queryPacket } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import type { Command } from '../commands/command.ts';
import { together, type Assignment } from '../commands/step.ts';
import type { Context } from '../context.ts';
import { Clock } from '../state/clock.ts';
import type { Finding } from '../state/finding.ts';
import { TEMPORARY_TABLE } from '../state/inventory.ts';
import {
  PreviousResults,
  REPORT_LAST_INSERT_ID,
  reportedInsertId,
} from '../state/previous-results.ts';
import type { SessionState, Snapshot } from '../state/state.ts';
import { UsedNames } from '../state/used-names.ts';
import type { Warnings } from '../state/warnings.ts';
import { TransactionLog, type Digest, type Execution, type LoggedCommand } from './log.ts';

const REPORT = queryPacket(REPORT_LAST_INSERT_ID);

/** Facts about a command's execution that are not in its response. */
export interface Observations {
  /** The checksum of the response packets that were already streamed to the client. */
  readonly digest: Digest;
  readonly elapsedMs: number;
  readonly finding: Finding | undefined;
}

/** Records everything in a session's responses that a recovery needs. Performs no I/O. */
export class Recorder {
  readonly state: SessionState;
  readonly log: TransactionLog;
  readonly usedNames: UsedNames;
  readonly previous = new PreviousResults();
  readonly clock = new Clock();
  /** The previous statement, if it had `SQL_CALC_FOUND_ROWS` and was in no transaction. */
  foundRowsQuery: Pick<LoggedCommand, 'command' | 'digest'> | undefined;
  /**
   * Whether the transaction may have created or dropped a temporary table, so a rollback would
   * warn.
   */
  hasTemporaryTables = false;
  readonly #programs: Context['programs'];
  /** The open transaction may have changed `LAST_INSERT_ID()`. */
  #hasInserted = false;
  /** `LAST_INSERT_ID()` at the end of the transaction, once the member has reported it. */
  #reportedInsertId: string | undefined;
  readonly #report: Assignment = {
    packet: REPORT,
    accepts: (response) => {
      this.#reportedInsertId = reportedInsertId(response);
      return true;
    },
  };

  constructor(state: SessionState, { logMemory, programs }: Context) {
    [this.state, this.log] = [state, new TransactionLog(logMemory)];
    this.#programs = programs;
    this.usedNames = new UsedNames(programs);
  }

  record(command: Command, response: Response, { digest, elapsedMs, finding }: Observations): void {
    const { state, log, previous, clock } = this;
    const statement = command.statement && executedForm(command.statement, response);
    const { isInTransaction: wasOpen, snapshot: before, schema, pin } = state;
    const rowCountBefore = previous.rowCount;
    const time = clock.stoppedAt;
    state.observe(statement, response, finding);
    clock.observe(response);
    previous.observe(command, response);
    if (statement !== undefined) this.#noteEffects(statement, response, finding);
    if (finding !== undefined) this.#noteFinding(finding);
    if (!state.isInTransaction) this.#updateLastInsertId();
    if (wasOpen && !state.isInTransaction) log.clear();
    if (statement === undefined) return;

    if (!state.isInTransaction) this.hasTemporaryTables = false;
    else if (finding !== undefined)
      this.hasTemporaryTables ||= this.#mayUseTemporaryTable(statement, before);
    if (statement.isDiagnostic !== true) this.foundRowsQuery = undefined;
    const execution = { command, statement, rowCountBefore, elapsedMs, before, time };
    const hasEndedAnother =
      response.tracked.gtids.length > 0 || (wasOpen && statement.kind === 'begin');
    if (!state.isInTransaction) this.#recordOutside(execution, response, digest);
    else if (hasEndedAnother) log.abandon();
    else log.add(execution, response, digest);
    if (log.state !== 'replayable') return;
    const canRestore = (pin ?? state.pin) === undefined && schema === state.schema;
    if (!canRestore || !this.#isRepeatable(statement, response)) log.abandon();
  }

  /**
   * Records an autocommit write that the gateway has wrapped in a transaction. A recovery would run
   * the write again until it commits, so its changes to the session are deferred.
   * @returns a function that records those changes
   */
  recordUncommitted({ statement }: Command, response: Response, finding?: Finding): () => void {
    if (statement !== undefined) this.#noteEffects(statement, response, finding);
    return () => {
      const { status } = this.state;
      const tracked = { ...response.tracked, characteristics: undefined };
      this.state.observe(statement, { ...response, status, tracked }, finding);
      if (finding !== undefined) this.#noteFinding(finding);
    };
  }

  /** Records a command whose transaction has ended, and whose results the member no longer has. */
  recordEnd(command: Command, response: Response, kept?: Warnings): void {
    this.previous.observe(command, response);
    this.previous.overwritten(kept);
    this.endTransaction();
  }

  /** Records that the transaction has committed or rolled back. */
  endTransaction(): void {
    this.log.clear();
    this.foundRowsQuery = undefined;
    this.state.endTransaction(this.state.status & SESSION_STATUS);
    this.#updateLastInsertId();
  }

  /**
   * Whether a statement is a rollback whose temporary-table warnings can only be about the
   * gateway's own table.
   */
  isWarnedOfScratch(statement: Statement | undefined): boolean {
    const isRollback = statement?.names.values().next().value === 'rollback';
    return isRollback && this.previous.hasUsedScratch && !this.hasTemporaryTables;
  }

  /** Discards the reported `LAST_INSERT_ID()`, which a replay may have changed. */
  replayed(): void {
    this.#reportedInsertId = undefined;
  }

  /**
   * The steps to send before a COMMIT or a ROLLBACK.
   * @param clock the steps that set the clock for that statement
   */
  beforeEnd(clock: readonly Assignment[] = []): readonly Assignment[] {
    this.#reportedInsertId = undefined;
    if (!this.#hasInserted || this.state.pin !== undefined) return clock;
    const last = clock.at(-1);
    return [...clock.slice(0, -1), last ? together(last, this.#report) : this.#report];
  }

  #isRepeatable(
    { choosesRows, usesNamedLock, readsTracking }: Statement,
    { tracked }: Response,
  ): boolean {
    if (readsTracking === true) return false;
    // Without gap locks, a replayed write with a LIMIT or a subquery could choose different rows.
    if (choosesRows === true && this.state.mayLackGapLocks) return false;
    return usesNamedLock !== true && !tracked.variables.some(([name]) => name === 'autocommit');
  }

  #mayUseTemporaryTable(statement: Statement, before: Snapshot): boolean {
    const { inventory, schema } = this.state;
    return (
      [before.inventory.held, inventory.held].includes(TEMPORARY_TABLE) ||
      (statement.kind === 'other' &&
        statement.names.has('temporary') &&
        statement.names.has('create')) ||
      this.#programs.catalog.may('temporary', statement, schema)
    );
  }

  #noteFinding({ inspection, overwritten }: Finding): void {
    const { state, log, previous, usedNames } = this;
    if (overwritten !== undefined) previous.overwritten(overwritten.warnings);
    previous.mayFindOneRow = inspection?.foundRows === '1';
    [this.#hasInserted, this.#reportedInsertId] = [true, inspection?.lastInsertId];
    // Forget the names used so far only outside a transaction, because a replay starts from the
    // session state that was known before the transaction.
    if (inspection !== undefined && !state.isInTransaction && log.state === 'none')
      usedNames.inspected();
  }

  /**
   * Records a statement outside a transaction. Without autocommit, a savepoint can precede the
   * statement that opens its transaction.
   */
  #recordOutside(execution: Execution, response: Response, digest: Digest): void {
    const { command, statement } = execution;
    const { kind, isSavepoint, calculatesFoundRows } = statement;
    const isManual = !(response.status & STATUS.autocommit);
    const mayHaveEnded =
      kind === 'commit' || kind === 'rollback' || kind === 'ddl' || kind === 'other';
    const isAfterSavepoint =
      this.log.state !== 'none' && !mayHaveEnded && execution.before !== this.state.snapshot;
    if (isManual && this.#programs.catalog.may('savepoint', statement, this.state.schema))
      this.log.abandon();
    else if (isManual && (isSavepoint === true || isAfterSavepoint))
      this.log.add(execution, response, digest);
    else if (!isManual || (mayHaveEnded && kind !== 'other' && response.error === undefined))
      this.log.clear();
    else if (mayHaveEnded && this.log.state !== 'none') this.log.abandon();
    const isSmall = command.packet.length < LARGE_BYTES;
    const isPure = response.error === undefined && execution.before === this.state.snapshot;
    if (calculatesFoundRows === true && isPure && isSmall && !response.hasCursor)
      this.foundRowsQuery = { command, digest: digest.add(response.packets).value() };
  }

  #noteEffects(statement: Statement, response: Response, finding: Finding | undefined): void {
    const { kind, setsLastInsertId } = statement;
    const { error, status, insertId } = response;
    if (!this.state.isPinnedForGood)
      this.usedNames.add(statement, this.state.schema, finding !== undefined);
    // A failed write may still have changed `LAST_INSERT_ID()` if it reached a table. Without
    // autocommit, it has then opened a transaction.
    const hasBegun =
      (status & (STATUS.inTransaction | STATUS.autocommit)) !== 0 ||
      error?.errno === ERRNO.deadlock;
    const mayHaveInserted =
      kind === 'other' || ((kind === 'write' || kind === 'batch') && hasBegun);
    if (insertId !== 0n || setsLastInsertId === true || (error !== undefined && mayHaveInserted)) {
      this.#hasInserted = true;
      this.#reportedInsertId = undefined;
    }
  }

  #updateLastInsertId(): void {
    if (this.#hasInserted) this.state.setLastInsertId(this.#reportedInsertId);
    this.#hasInserted = false;
    this.#reportedInsertId = undefined;
  }
}
