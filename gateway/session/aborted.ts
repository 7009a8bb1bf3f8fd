import { stepAfterAbort, type Abort } from '../decide/abort.ts';
import { ERRNO, HEADER, STATUS } from '../protocol/constants.ts';
import type { Packets } from '../protocol/packets.ts';
import { signal, type Command } from './command.ts';
import type { Context } from './context.ts';
import type { Link } from './link.ts';
import type { Recorder } from './recorder.ts';
import type { Runner } from './runner.ts';

const ROLLED_BACK = signal(
  ERRNO.deadlock,
  '40001',
  'The transaction was rolled back by a failover; try restarting transaction',
);

/** Serves a client whose transaction a failover has rolled back, until it must know. */
export class AbortedTransaction {
  readonly #programs: Context['programs'];
  readonly #runner: Runner;
  readonly #recorder: Recorder;
  #abort: Abort | undefined;

  constructor({ programs }: Context, runner: Runner, recorder: Recorder) {
    [this.#programs, this.#runner, this.#recorder] = [programs, runner, recorder];
  }

  get exists(): boolean {
    return this.#abort !== undefined;
  }

  get hasStandIn(): boolean {
    return this.#abort?.hasStandIn === true;
  }

  begin(hadOnlyRead: boolean): void {
    const isOnlyRead = hadOnlyRead && this.#abort?.hadOnlyRead !== false;
    this.#abort = { hasStandIn: true, hadOnlyRead: isOnlyRead };
    this.#recorder.endTransaction();
  }

  /**
   * Some drivers send no COMMIT if the last status flags, such as a ping's, show no transaction.
   * @param status the session's on its previous member
   */
  async openStandIn({ backend }: Link, status: number): Promise<void> {
    const mode = status & STATUS.inReadOnlyTransaction ? ' READ ONLY' : '';
    if (status & STATUS.inTransaction)
      this.#recorder.state.status = (await backend.query(`START TRANSACTION${mode}`)).status;
  }

  /** As {@link Runner.run}. The abort changes only with a response, so a lost command can run again. */
  async run(link: Link, command: Command): Promise<Packets> {
    const [abort, recorder] = [this.#abort, this.#recorder];
    const { statement } = command;
    if (abort === undefined || statement === undefined) return this.#send(link, command);
    const writes = this.#programs.catalog.writesFor(statement, recorder.state.schema);
    const step = stepAfterAbort(abort, statement, writes);
    if (step === 'run' || step === 'try') {
      const packets = await this.#send(link, command);
      const isLost = step === 'try' && packets.firstByte === HEADER.error;
      return isLost ? this.#send(link, ROLLED_BACK) : packets;
    }
    await link.backend.query('ROLLBACK');
    recorder.endTransaction();
    recorder.state.tracking.endTransaction();
    // A rollback would have warned of the temporary tables.
    const succeeds = step === 'end' && !recorder.hasTemporaryTables;
    const packets = await this.#send(link, succeeds ? command : ROLLED_BACK);
    const lasts = step === 'report' && link.entry.isWriter;
    this.#abort = lasts ? { ...abort, hasStandIn: false } : undefined;
    return packets;
  }

  async #send(link: Link, command: Command): Promise<Packets> {
    link.started = command.statement;
    const packets = await this.#runner.run(link, command);
    // Another failover opens a new stand-in.
    if (this.hasStandIn) this.#recorder.log.clear();
    return packets;
  }
}
