import { stepAfterAbort, type Abort } from '../../decide/abort.ts';
import type { Reach, Statement } from '../../decide/statement.ts';
import { SessionEnded } from '../../errors.ts';
import { ERRNO, HEADER, STATUS } from '../../protocol/constants.ts';
import type { Packets } from '../../protocol/packets.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Runner } from '../commands/runner.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { Recorder } from './recorder.ts';

const ROLLED_BACK = signal(
  ERRNO.deadlock,
  '40001',
  'The transaction was rolled back by a failover; try restarting transaction',
);

/**
 * Serves a client whose transaction a failover has rolled back, until the client has certainly
 * learned of the rollback.
 */
export class AbortedTransaction {
  readonly #programs: Context['programs'];
  readonly #runner: Runner;
  readonly #recorder: Recorder;
  #abort: Abort | undefined;

  constructor({ programs }: Context, runner: Runner, recorder: Recorder) {
    this.#programs = programs;
    this.#runner = runner;
    this.#recorder = recorder;
  }

  get exists(): boolean {
    return this.#abort !== undefined;
  }

  get hasStandIn(): boolean {
    return this.#abort?.hasStandIn === true;
  }

  begin(hadOnlyRead: boolean): void {
    this.#abort = {
      hasStandIn: true,
      isReported: this.#abort?.isReported === true,
      hadOnlyRead: hadOnlyRead && this.#abort === undefined,
    };
    this.#recorder.endTransaction();
  }

  /**
   * Opens an empty transaction in place of the aborted one. Some drivers send no COMMIT if the last
   * status flags, such as a ping's, show no transaction.
   * @param status the session's status flags on its previous member
   */
  async openStandIn({ backend }: Link, status: number): Promise<void> {
    const mode = status & STATUS.inReadOnlyTransaction ? ' READ ONLY' : '';
    if (status & STATUS.inTransaction)
      this.#recorder.state.status = (await backend.query(`START TRANSACTION${mode}`)).status;
  }

  /**
   * Like {@link Runner.run}. The abort state changes only after a response, so a command can be
   * retried if the connection is lost.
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
      const packets = await this.#send(link, ROLLED_BACK);
      this.#abort = { ...abort, isReported: true };
      return packets;
    }
    // Spell out NO CHAIN NO RELEASE, because the client may have set completion_type since the
    // failover.
    await link.backend.query('ROLLBACK AND NO CHAIN NO RELEASE');
    recorder.endTransaction();
    recorder.state.tracking.endTransaction();
    // A real rollback would have warned about the temporary tables, so a plain OK would be wrong.
    const succeeds = step === 'end' && !recorder.hasTemporaryTables;
    const packets = await this.#send(link, succeeds ? command : ROLLED_BACK);
    const lasts = step === 'report' && link.entry.isWriter;
    this.#abort = lasts ? { ...abort, hasStandIn: false, isReported: true } : undefined;
    return packets;
  }

  async #reachOfPrograms(statement: Statement): Promise<Reach> {
    const { schema } = this.#recorder.state;
    // Ignore statements that neither call a routine nor read a table: SHOW CREATE FUNCTION or an
    // alias can name a program without running it.
    if (statement.callsRoutine !== true && statement.reach !== 'tables') return 'nothing';
    if (statement.callsRoutine === true && statement.reach !== 'rows')
      await this.#programs.refresh();
    const { catalog } = this.#programs;
    // Without a call, the matching name may be just a column's. The client may then ignore the
    // first error, so return `commit`, which keeps the transaction marked as aborted.
    if (catalog.writesFor(statement, schema))
      return statement.callsRoutine === true ? 'rows' : 'commit';
    const named = catalog.namedBy(statement.names, schema.toString());
    return named.some(({ kind }) => kind === 'function') ? 'tables' : 'nothing';
  }

  async #send(link: Link, command: Command): Promise<Packets> {
    link.started = command.statement;
    const packets = await this.#runner.run(link, command);
    // The empty placeholder transaction needs no replay log, because another failover opens a new
    // one.
    if (this.hasStandIn) this.#recorder.log.clear();
    return packets;
  }
}
