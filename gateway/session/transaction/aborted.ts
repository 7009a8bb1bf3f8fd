import { stepAfterAbort, type Abort } from '../../decide/failover/abort.ts';
import type { Reach, Statement } from '../../decide/statements/statement.ts';
import { SessionEnded } from '../../errors.ts';
import type { AbortReason } from '../../monitoring/metrics.ts';
import { ERRNO, HEADER, STATUS } from '../../protocol/constants.ts';
import type { Packets } from '../../protocol/packets.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Runner } from '../commands/runner.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { Recorder } from './recorder.ts';

const rolledBack = (cause: string): Command =>
  signal(
    ERRNO.deadlock,
    '40001',
    `The transaction was rolled back ${cause}; try restarting transaction`,
  );
const BY_FAILOVER = rolledBack('by a failover');
const BY_EVICTION = rolledBack('because its locks blocked replication');

/**
 * Handles a client's statements after a failover or an eviction has rolled back the client's
 * transaction, until the client is certain to know of the rollback.
 */
export class AbortedTransaction {
  readonly #programs: Context['programs'];
  readonly #runner: Runner;
  readonly #recorder: Recorder;
  #abort: Abort | undefined;
  #error = BY_FAILOVER;

  constructor({ programs }: Context, runner: Runner, recorder: Recorder) {
    this.#programs = programs;
    this.#runner = runner;
    this.#recorder = recorder;
  }

  get exists(): boolean {
    return this.#abort !== undefined;
  }

  get hasPlaceholder(): boolean {
    return this.#abort?.hasPlaceholder === true;
  }

  begin(reason: AbortReason, hadOnlyRead: boolean): void {
    this.#error = reason === 'evicted' ? BY_EVICTION : BY_FAILOVER;
    this.#abort = {
      hasPlaceholder: true,
      isReported: this.#abort?.isReported === true,
      hadOnlyRead: hadOnlyRead && this.#abort === undefined,
    };
    this.#recorder.endTransaction();
  }

  /**
   * Opens an empty placeholder transaction after a failover has aborted the client's transaction.
   * The status flags in responses, including ping responses, then still show an open transaction.
   * Some drivers skip COMMIT if the flags show none, and would never get the error that reports the
   * abort.
   * @param status the session's status flags before the failover
   */
  async openPlaceholder({ backend }: Link, status: number): Promise<void> {
    const mode = status & STATUS.inReadOnlyTransaction ? ' READ ONLY' : '';
    if (status & STATUS.inTransaction)
      this.#recorder.state.status = (await backend.query(`START TRANSACTION${mode}`)).status;
  }

  /**
   * Runs a command like {@link Runner.run}, but can return error 1213 instead, to tell the client
   * that a failover aborted its transaction. `#abort` is updated only after the member responds, so
   * the command can be retried if the connection is lost.
   */
  async run(link: Link, command: Command): Promise<Packets> {
    const abort = this.#abort;
    const recorder = this.#recorder;
    const { statement } = command;
    if (abort === undefined || statement === undefined) return this.#send(link, command);
    const step = stepAfterAbort(abort, statement, {
      programs: await this.#reachOfPrograms(statement),
      isAutocommit: (recorder.state.status & STATUS.autocommit) !== 0,
    });
    if (step === 'close')
      throw new SessionEnded('it set autocommit after error 1213, without a ROLLBACK');
    if (step === 'run' || step === 'try') {
      const packets = await this.#send(link, command);
      if (step === 'run' || packets.firstByte !== HEADER.error) return packets;
    }
    if (step === 'try' || step === 'refuse') {
      const packets = await this.#send(link, this.#error);
      this.#abort = { ...abort, isReported: true };
      return packets;
    }
    // Spell out NO CHAIN NO RELEASE, because the client may have set completion_type since the
    // failover.
    await link.backend.query('ROLLBACK AND NO CHAIN NO RELEASE');
    recorder.endTransaction();
    recorder.state.tracking.endTransaction();
    // MySQL's ROLLBACK warns if the transaction created or dropped a temporary table. The new
    // primary never ran the aborted transaction, and would return OK without that warning. So
    // return error 1213 if the transaction might have done either.
    const succeeds = step === 'end' && !recorder.hasTemporaryTables;
    const packets = await this.#send(link, succeeds ? command : this.#error);
    const lasts = step === 'report' && link.entry.isWriter;
    this.#abort = lasts ? { ...abort, hasPlaceholder: false, isReported: true } : undefined;
    return packets;
  }

  async #reachOfPrograms(statement: Statement): Promise<Reach> {
    const { schema } = this.#recorder.state;
    // A statement can mention a stored program without running it, as in SHOW CREATE FUNCTION or an
    // alias. So ignore statements that neither call a routine nor read a table.
    if (statement.callsRoutine !== true && statement.reach !== 'tables') return 'nothing';
    if (statement.callsRoutine === true && statement.reach !== 'rows')
      await this.#programs.refresh();
    const { catalog } = this.#programs;
    // The statement names a stored program that writes. For an explicit call, return `rows`: one
    // error is enough to tell the client of the abort. Otherwise the name might only be a column in
    // a read, and clients can ignore errors from reads. So return `commit`, which keeps the
    // transaction marked as aborted after the first error.
    if (catalog.writesFor(statement, schema))
      return statement.callsRoutine === true ? 'rows' : 'commit';
    const named = catalog.namedBy(statement.names, schema.toString());
    return named.some(({ kind }) => kind === 'function') ? 'tables' : 'nothing';
  }

  async #send(link: Link, command: Command): Promise<Packets> {
    link.started = command.statement;
    const packets = await this.#runner.run(link, command);
    // Record nothing for replay while the open transaction is only the empty placeholder for the
    // aborted one. After another failover, the gateway simply opens a new placeholder.
    if (this.hasPlaceholder) this.#recorder.log.clear();
    return packets;
  }
}
