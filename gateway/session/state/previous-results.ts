import type { Catalog } from '../../decide/schema/programs.ts';
import { runsHiddenSql, type Statement, type Use } from '../../decide/statements/statement.ts';
import type { Backend } from '../../members/backend.ts';
import { RESTORE_COUNTS } from '../../procedures/results.ts';
import { COM, ERRNO, HEADER, STATUS } from '../../protocol/constants.ts';
import { queryPacket, type Packets } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Step } from '../commands/step.ts';
import type { SessionState } from './state.ts';
import { hasWarnings, Warnings } from './warnings.ts';

/** These two steps set `ROW_COUNT()` to -1 and 0 respectively, and keep the warnings. */
const WITH_ROWS: Step = { packet: queryPacket('SHOW WARNINGS LIMIT 0') };
const WITHOUT_ROWS: Step = { packet: Buffer.of(COM.ping) };

/**
 * A statement that sets `ROW_COUNT()` to 1. It writes to no table, and so works in a read-only
 * transaction. As a side effect, `FOUND_ROWS()` becomes 1.
 */
const WITH_ONE_ROW: Step = { packet: queryPacket('SELECT 1 LIMIT 1 INTO @holdfast.report') };

/**
 * Makes session tracking report `LAST_INSERT_ID()`. The insert ID in an OK packet is not a
 * substitute, because it may be a value that the client supplied instead of a generated one.
 */
export const REPORT_LAST_INSERT_ID = 'SET last_insert_id = LAST_INSERT_ID()';
export const reportedInsertId = ({ tracked }: Response): string | undefined =>
  tracked.variables.find(([name]) => name === 'last_insert_id')?.[1].toString();

/**
 * How to serve a statement that may read the previous statement's results:
 * - `setup`: first run these steps, which restore the results.
 * - `respond`: send this response, built from the saved warnings.
 * - `instead`: run this command in place of the statement, to raise an error.
 */
export type Plan =
  | { readonly setup: readonly Step[] }
  | { readonly respond: Packets }
  | { readonly instead: Command }
  /**
   * The statement reads a value that was lost in a failover. `lost` names the value, such as
   * `FOUND_ROWS()`.
   */
  | { readonly lost: string };

const NO_SETUP: Plan = { setup: [] };

const UNSUPPORTED: Plan = {
  instead: signal(
    ERRNO.notSupported,
    '42000',
    "The gateway cannot restore the previous statement's conditions. Use SHOW WARNINGS",
  ),
};

const NO_ROW_COUNT: Plan = {
  instead: signal(
    ERRNO.notSupported,
    '42000',
    "The gateway cannot restore this ROW_COUNT() in a read-only transaction. Use the response's affected rows",
  ),
};

/**
 * The largest `ROW_COUNT()` that the gateway restores as a precaution, for a statement that only
 * might read it. Larger values take longer to restore, so they are restored only for a statement
 * that is known to read `ROW_COUNT()`.
 */
const MAX_PRECAUTIONARY_ROWS = 1000n;

export const readsWarnings = (uses: readonly Use[]): boolean =>
  uses.includes('warningCount') || uses.includes('conditions');

/** The earlier results that a statement reads, directly or through a stored program. */
export function usesOf(statement: Statement, catalog: Catalog, schema: Buffer): readonly Use[] {
  const hidden = catalog.results.filter((use) => catalog.may(use, statement, schema));
  return hidden.length === 0 ? statement.uses : [...statement.uses, ...hidden];
}

/**
 * Whether a statement may call a stored routine that the gateway has not analyzed yet. Such a
 * routine might read `ROW_COUNT()`, so the gateway first restores the value that the client
 * expects.
 *
 * Returns false for writes, to skip that precaution. The procedure that restores `ROW_COUNT()`
 * holds metadata locks until the transaction ends. With those locks held, MySQL would not
 * automatically retry the write after a deadlock.
 */
export const mayCallUnlisted = (statement: Statement, catalog: Catalog, schema: Buffer): boolean =>
  statement.callsRoutine === true &&
  statement.kind !== 'write' &&
  !catalog
    .namedBy(statement.names, schema.toString())
    .some(({ kind }) => kind === 'function' || kind === 'procedure');

/**
 * Tracks the results of the client's previous statement, such as `ROW_COUNT()` and the warnings.
 * The member loses these results when the gateway runs a statement of its own, or at a failover.
 * The gateway therefore restores the results before any client statement that may read them.
 */
export class PreviousResults {
  /** The `ROW_COUNT()` that the client expects, or undefined if it is unknown. */
  rowCount: bigint | undefined = 0n;
  isFoundRowsLost = false;
  /** Whether the gateway may set `FOUND_ROWS()` to 1 without the client noticing. */
  mayFindOneRow = false;
  /**
   * Whether the gateway may have created its helper temporary table, `gateway_scratch`, in this
   * session.
   */
  hasUsedScratch = false;
  /** The current `ROW_COUNT()` on the member, or undefined if it is unknown. */
  #actualRowCount: bigint | undefined = 0n;
  /**
   * `#source` is the command that last reset the warnings. `#reported` is the warning count and
   * error in its response.
   */
  #source: Command | undefined;
  #reported: Pick<Response, 'warnings' | 'error'> = { warnings: 0 };
  #warnings: Warnings | 'onMember' | 'lost' = 'onMember';
  /** The warning count of the last statement, which MySQL repeats in the OK of a ping. */
  #lastCount = 0;

  get isCostlyToRestore(): boolean {
    return this.rowCount !== this.#actualRowCount && (this.rowCount ?? 0n) > MAX_PRECAUTIONARY_ROWS;
  }

  /**
   * Corrects the warning count in the OK packet of a COM_PING or COM_INIT_DB. Clients expect the
   * count of their previous statement there. The member's count can be wrong, because a failover or
   * one of the gateway's own statements may have cleared the warnings.
   */
  repeatWarningCount({ packet }: Command, { packets, error }: Response): void {
    const type = packet[0];
    if (
      (type === COM.ping || type === COM.initDb) &&
      error === undefined &&
      this.#warnings !== 'onMember'
    )
      packets.payloads()[0]?.writeUInt16LE(Math.min(this.#lastCount, 0xff_ff), 5);
  }

  /** Records the response to a client's command. */
  observe(command: Command, { affectedRows, warnings, error, packets }: Response): void {
    const { packet, statement } = command;
    if (statement !== undefined) this.mayFindOneRow = false;
    const isPrepare = packet[0] === COM.prepare;
    const hasSql = isPrepare || packet[0] === COM.query || packet[0] === COM.execute;
    if (error !== undefined || hasSql) this.#lastCount = error === undefined ? warnings : 1;
    // Diagnostic statements normally leave the warnings unchanged. The exception is a failed `GET
    // DIAGNOSTICS CONDITION`, which responds with OK but adds its error to the warnings.
    const hasAdded =
      warnings > 0 && statement?.leavesState === true && statement.uses.includes('conditions');
    if (error !== undefined || hasAdded || (hasSql && statement?.isDiagnostic !== true)) {
      this.#source = command;
      this.#warnings = 'onMember';
      this.#reported = error === undefined ? { warnings } : { warnings, error };
    }
    if (error === undefined && (isPrepare || packet[0] === COM.statistics)) return;
    this.rowCount = affectedRows;
    // After each error the gateway sends a ping, and the ping resets the member's `ROW_COUNT()` to
    // 0.
    this.#actualRowCount = error === undefined ? affectedRows : 0n;
    if (statement === undefined || error !== undefined) return;
    const hasCalledQuery = runsHiddenSql(statement) && packets.firstByte !== HEADER.ok;
    if (statement.isQuery === true || hasCalledQuery) this.isFoundRowsLost = false;
  }

  /**
   * Records that one of the gateway's own statements has reset `ROW_COUNT()` to 0 on the member.
   * @param kept the client's warnings, if they were saved before that statement
   */
  overwritten(kept?: Warnings): void {
    this.#actualRowCount = 0n;
    if (kept !== undefined) [this.#warnings, this.#lastCount] = [kept, kept.count];
  }

  /**
   * Saves the warnings before a gateway statement clears them.
   * @throws ServerError, ConnectionLost
   */
  async keep(backend: Backend): Promise<void> {
    const isOnMember = this.#warnings === 'onMember';
    this.overwritten(isOnMember ? await Warnings.read(backend, this.#reported) : undefined);
  }

  /**
   * Runs one of the gateway's own statements, which must affect no rows. First saves the warnings
   * of the client's previous statement.
   * @throws ServerError if MySQL rejects a statement, or ConnectionLost if the connection to the
   * member fails
   */
  async interpose(backend: Backend, sql: string): Promise<Response> {
    await this.keep(backend);
    return backend.query(sql);
  }

  /** Records that the session has moved to another member. */
  moved(): void {
    this.#actualRowCount = undefined;
    this.isFoundRowsLost = true;
    if (this.#warnings === 'onMember' && hasWarnings(this.#reported)) this.#warnings = 'lost';
  }

  /** Marks the results of the previous statement as unknown. */
  forget(): void {
    this.rowCount = undefined;
    this.#warnings = 'lost';
  }

  /**
   * After a transaction was replayed on a new primary, copies from `replayed` the state in which
   * the replay left `ROW_COUNT()`, `FOUND_ROWS()` and the warnings.
   */
  adopt(replayed: PreviousResults): void {
    this.#actualRowCount = replayed.#actualRowCount;
    this.hasUsedScratch ||= replayed.hasUsedScratch;
    this.isFoundRowsLost = replayed.isFoundRowsLost;
    if (this.#source === replayed.#source) this.#warnings = replayed.#warnings;
    else if (hasWarnings(replayed.#reported)) this.#warnings = 'lost';
  }

  /**
   * Checks whether a statement has set `LAST_INSERT_ID()` since a failover lost the previous value.
   * The new primary reports 0 until a statement sets a value.
   */
  async checkLastInsertId(backend: Backend, state: SessionState): Promise<void> {
    const value = reportedInsertId(await this.interpose(backend, REPORT_LAST_INSERT_ID));
    if (value !== undefined && value !== '0') state.isLastInsertIdLost = false;
  }

  /**
   * Plans how to restore the results of the client's previous statement, such as `ROW_COUNT()`,
   * before `statement` runs.
   * @param uses the results that `statement` reads, from {@link usesOf}
   * @param isUnlisted whether `statement` may call a stored routine that the gateway has not
   * analyzed yet
   */
  plan(statement: Statement, uses: readonly Use[], state: SessionState, isUnlisted = false): Plan {
    const mayRead = isUnlisted && !this.isCostlyToRestore;
    if (uses.length === 0 && !mayRead) return NO_SETUP;
    // Restoring ROW_COUNT() to 1 can also set FOUND_ROWS() to 1. Allow that side effect if the
    // client's statement is a query that overwrites FOUND_ROWS() without reading it.
    this.mayFindOneRow ||= statement.isQuery === true && !uses.includes('foundRows');
    if (
      state.status & STATUS.inReadOnlyTransaction &&
      this.#needsScratch() &&
      uses.includes('rowCount')
    )
      return NO_ROW_COUNT;
    const lost = this.#lostAmong(uses, state);
    if (lost !== undefined) return { lost };
    const kept =
      readsWarnings(uses) && typeof this.#warnings === 'object' ? this.#warnings : undefined;
    const needsRowCount = uses.includes('rowCount') || mayRead;
    const rowCount = needsRowCount ? this.#restorableRowCount(state) : undefined;
    if (kept === undefined)
      return rowCount === this.#actualRowCount
        ? NO_SETUP
        : { setup: this.#settingRowCount(rowCount, 0) };

    if (statement.listing !== undefined) {
      this.rowCount = -1n;
      this.#lastCount = 0;
      return { respond: kept.list(statement.listing, state.status) };
    }
    if (uses.includes('conditionDetails')) return UNSUPPORTED;
    const needsConditions = uses.includes('conditions');
    if (rowCount !== undefined && rowCount > 0n && !needsConditions)
      return kept.areListedWarnings
        ? { setup: this.#settingRowCount(rowCount, kept.count) }
        : UNSUPPORTED;
    if (needsConditions && uses.includes('rowCount') && rowCount !== -1n) return UNSUPPORTED;
    const step = needsConditions
      ? kept.withSameConditions(uses.includes('sqlState'))
      : kept.withSameCounts();
    if (step === undefined) return UNSUPPORTED;
    return { setup: [step, rowCount === -1n ? WITH_ROWS : WITHOUT_ROWS] };
  }

  #needsScratch(): boolean {
    const { rowCount = 0n } = this;
    return rowCount > (this.mayFindOneRow ? 1n : 0n) && rowCount !== this.#actualRowCount;
  }

  /**
   * Returns the `ROW_COUNT()` that the client expects, or undefined if the gateway cannot recreate
   * that value on the member. Recreating the value may need a write to the gateway's temporary
   * table. The gateway cannot write in a read-only transaction, or when the write would start a
   * transaction because autocommit is off.
   */
  #restorableRowCount({ status }: SessionState): bigint | undefined {
    const canWrite =
      (status & (STATUS.autocommit | STATUS.inTransaction)) !== 0 &&
      (status & STATUS.inReadOnlyTransaction) === 0;
    return canWrite || !this.#needsScratch() ? this.rowCount : undefined;
  }

  #lostAmong(uses: readonly Use[], state: SessionState): string | undefined {
    if (uses.includes('lastInsertId') && state.isLastInsertIdLost) return 'LAST_INSERT_ID()';
    if (uses.includes('connectionId') && state.connectionId === 'lost') return 'CONNECTION_ID()';
    if (uses.includes('foundRows') && this.isFoundRowsLost) return 'FOUND_ROWS()';
    if (readsWarnings(uses) && this.#warnings === 'lost') return 'the list of warnings';
    const isUnknown = uses.includes('rowCount') && this.#restorableRowCount(state) === undefined;
    return isUnknown ? 'ROW_COUNT()' : undefined;
  }

  #settingRowCount(rowCount: bigint | undefined, warningCount: number): readonly Step[] {
    if (rowCount === undefined) return [];
    if (rowCount <= 0n) return [rowCount === 0n ? WITHOUT_ROWS : WITH_ROWS];
    if (rowCount === 1n && warningCount === 0 && this.mayFindOneRow) return [WITH_ONE_ROW];
    this.hasUsedScratch = true;
    const packet = queryPacket(`CALL ${RESTORE_COUNTS}(${rowCount}, ${warningCount})`);
    return [{ packet, accepts: ({ affectedRows }) => affectedRows === rowCount }];
  }
}
