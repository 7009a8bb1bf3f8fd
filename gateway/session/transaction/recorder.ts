import { executedForm, type Statement } from '../../decide/statements/statement.ts';
import { ERRNO, SESSION_STATUS, STATUS } from '../../protocol/constants.ts';
import { queryPacket } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import type { Command } from '../commands/command.ts';
import { together, type Assignment } from '../commands/step.ts';
import type { Context } from '../context.ts';
import { Clock } from '../state/clock.ts';
import type { Finding } from '../state/finding.ts';
import { hidesFoundRows } from '../state/found-rows.ts';
import { TEMPORARY_TABLE } from '../state/inventory.ts';
import {
  PreviousResults,
  REPORT_LAST_INSERT_ID,
  reportedInsertId,
} from '../state/previous-results.ts';
import type { SessionState, Snapshot } from '../state/state.ts';
import { UsedNames } from '../state/used-names.ts';
import type { Warnings } from '../state/warnings.ts';
import { TransactionLog, type Digest, type Execution } from './log.ts';

const REPORT = queryPacket(REPORT_LAST_INSERT_ID);

/** Facts about a command's execution that are not in its response. */
export interface Observations {
  /** The checksum of the response packets that were already streamed to the client. */
  readonly digest: Digest;
  readonly elapsedMs: number;
  readonly finding: Finding | undefined;
}

/**
 * Records the state and the open transaction that a session needs after a failover. Its commits are
 * counted by its `Link`. Performs no I/O.
 */
export class Recorder {
  readonly state: SessionState;
  readonly log: TransactionLog;
  readonly usedNames: UsedNames;
  readonly previous = new PreviousResults();
  readonly clock = new Clock();
  /** `FOUND_ROWS()`, if the gateway read it after the previous statement. */
  foundRows: string | undefined;
  /**
   * Whether the transaction may have created or dropped a temporary table. MySQL issues a warning
   * when such a transaction is rolled back.
   */
  hasTemporaryTables = false;
  readonly #programs: Context['programs'];
  /** Whether the open transaction may have changed `LAST_INSERT_ID()`. */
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

  record(
    command: Command,
    response: Response,
    { digest, elapsedMs, finding: read }: Observations,
  ): void {
    const finding = read?.only === undefined ? read : undefined;
    const { state, log, previous, clock } = this;
    const statement = command.statement && executedForm(command.statement, response);
    const { isInTransaction: wasOpen, snapshot: before, schema, pin } = state;
    const rowCountBefore = previous.rowCount;
    const time = clock.stoppedAt;
    state.observe(statement, response, finding);
    clock.observe(response);
    previous.observe(command, response);
    if (statement !== undefined) this.#noteEffects(statement, response, finding);
    if (read !== undefined) this.#noteFinding(read);
    if (!state.isInTransaction) this.#updateLastInsertId();
    if (wasOpen && !state.isInTransaction) log.clear();
    if (statement === undefined) return;

    if (!state.isInTransaction) this.hasTemporaryTables = false;
    else if (finding !== undefined)
      this.hasTemporaryTables ||= this.#mayUseTemporaryTable(statement, response, before);
    const foundRows = this.#noteFoundRows(statement, response, read);
    const execution = { command, statement, rowCountBefore, foundRows, elapsedMs, before, time };
    const hasEndedAnother =
      response.tracked.gtids.length > 0 || (wasOpen && statement.kind === 'begin');
    if (!state.isInTransaction) this.#recordOutside(execution, response, digest);
    else if (hasEndedAnother) log.abandon('it began in a command that ended another transaction');
    else log.add(execution, response, digest);
    if (log.state !== 'replayable') return;
    const held = pin ?? state.pin;
    if (held !== undefined) return log.abandon(`it has depended on ${held}`);
    if (schema !== state.schema) return log.abandon('it has changed the default database');
    const obstacle = this.#obstacleIn(statement, response);
    if (obstacle !== undefined) log.abandon(obstacle);
  }

  /**
   * Records an autocommit write that the gateway has wrapped in a transaction, and not committed
   * yet. A failover before the commit would rerun the write, which needs the session state from
   * before the write. So the write's changes to that state are not recorded yet.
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

  /**
   * Records a command's response, and the end of the command's transaction. Also notes that the
   * member can no longer report the command's `ROW_COUNT()` and warnings.
   */
  recordEnd(command: Command, response: Response, kept?: Warnings): void {
    this.previous.observe(command, response);
    this.previous.overwritten(kept);
    this.endTransaction();
  }

  /** Records that the transaction has committed or rolled back. */
  endTransaction(): void {
    this.log.clear();
    this.foundRows = undefined;
    this.state.endTransaction(this.state.status & SESSION_STATUS);
    this.#updateLastInsertId();
  }

  /**
   * Whether a ROLLBACK's warning about temporary tables was caused by the gateway. That is the case
   * if, during the transaction, the gateway used its own temporary (scratch) table and the client
   * used none.
   */
  isWarnedOfScratch(statement: Statement | undefined): boolean {
    const isRollback = statement?.names.values().next().value === 'rollback';
    return isRollback && this.previous.hasUsedScratch && !this.hasTemporaryTables;
  }

  /**
   * Called after the transaction was replayed. Discards the `LAST_INSERT_ID()` that the member
   * reported, because the replay may have changed the value.
   */
  replayed(): void {
    this.#reportedInsertId = undefined;
  }

  /**
   * Returns the statements that the gateway sends before a COMMIT or ROLLBACK. If the transaction
   * may have changed `LAST_INSERT_ID()`, they also make the member report the new value.
   * @param clock the statements that set the session's `timestamp` for the COMMIT or ROLLBACK
   */
  beforeEnd(clock: readonly Assignment[] = []): readonly Assignment[] {
    this.#reportedInsertId = undefined;
    if (!this.#hasInserted || this.state.pin !== undefined) return clock;
    const last = clock.at(-1);
    return [...clock.slice(0, -1), last ? together(last, this.#report) : this.#report];
  }

  /** Why a statement cannot be replayed, or undefined if it can. */
  #obstacleIn(
    { choosesRows, usesNamedLock, readsTracking }: Statement,
    { tracked }: Response,
  ): string | undefined {
    if (readsTracking !== undefined) return 'it has read a session_track variable';
    // Without gap locks, a replayed write with a LIMIT or a subquery could choose different rows.
    if (choosesRows === true && this.state.mayLackGapLocks)
      return 'it has a write with a LIMIT or a subquery, and may run below REPEATABLE READ';
    if (usesNamedLock === true) return 'it has used a named lock';
    const setsAutocommit = tracked.variables.some(([name]) => name === 'autocommit');
    return setsAutocommit ? 'it has set autocommit' : undefined;
  }

  #mayUseTemporaryTable(statement: Statement, response: Response, before: Snapshot): boolean {
    const { inventory, schema } = this.state;
    const { kind, names } = statement;
    // A query that fails at its first statement has created no table, except in a stored program.
    const hasRun = response.error === undefined || response.results > 0;
    return (
      [before.inventory.held, inventory.held].includes(TEMPORARY_TABLE) ||
      (hasRun && kind === 'other' && names.has('temporary') && names.has('create')) ||
      this.#programs.catalog.may('temporary', statement, schema)
    );
  }

  #noteFoundRows(statement: Statement, response: Response, read?: Finding): string | undefined {
    if (statement.isDiagnostic === true) return undefined;
    const isRead = read !== undefined && hidesFoundRows(statement, response);
    this.foundRows = isRead ? (read.only ?? read.inspection)?.foundRows : undefined;
    return this.foundRows;
  }

  #noteFinding({ inspection, only, overwritten }: Finding): void {
    const { state, log, previous, usedNames } = this;
    if (overwritten !== undefined) previous.overwritten(overwritten.warnings);
    previous.mayFindOneRow = (only ?? inspection)?.foundRows === '1';
    if (only !== undefined) return;
    [this.#hasInserted, this.#reportedInsertId] = [true, inspection?.lastInsertId];
    // `usedNames` shows which stored programs may have changed the session's state unnoticed. The
    // gateway has just read that state, so the names are no longer needed. Keep them inside a
    // transaction, though: after a failover, the transaction is replayed from the state known
    // before it began.
    if (inspection?.isComplete === true && !state.isInTransaction && log.state === 'none')
      usedNames.inspected();
  }

  /**
   * Records a statement that ran outside a transaction. With autocommit off, a SAVEPOINT does not
   * open a transaction, but belongs to the one that follows. So even a statement outside a
   * transaction may be saved for replay after a failover.
   */
  #recordOutside(execution: Execution, response: Response, digest: Digest): void {
    const { statement } = execution;
    const { kind, isSavepoint } = statement;
    const isManual = !(response.status & STATUS.autocommit);
    const mayHaveEnded =
      kind === 'commit' || kind === 'rollback' || kind === 'ddl' || kind === 'other';
    const isAfterSavepoint =
      this.log.state !== 'none' && !mayHaveEnded && execution.before !== this.state.snapshot;
    if (isManual && this.#programs.catalog.may('savepoint', statement, this.state.schema))
      this.log.abandon('a stored program may have set a savepoint before it began');
    else if (isManual && (isSavepoint === true || isAfterSavepoint))
      this.log.add(execution, response, digest);
    else if (!isManual || (mayHaveEnded && kind !== 'other' && response.error === undefined))
      this.log.clear();
    else if (mayHaveEnded && this.log.state !== 'none')
      this.log.abandon('its savepoints are unknown');
  }

  #noteEffects(statement: Statement, response: Response, finding: Finding | undefined): void {
    const { kind, setsLastInsertId } = statement;
    const { error, status, insertId } = response;
    const isInspected = finding !== undefined && finding.inspection?.isComplete !== false;
    if (!this.state.isPinnedForGood) this.usedNames.add(statement, this.state.schema, isInspected);
    // A write that fails after accessing a table may still have changed `LAST_INSERT_ID()`. With
    // autocommit off, a table access opens a transaction, so the status flags show whether the
    // write got that far. With autocommit on, assume that it did.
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
