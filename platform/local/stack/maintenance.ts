import pLimit from 'p-limit';
import { Problem } from '../../../common/errors/problem.ts';
import { OPERATIONS } from '../../maintenance/operations.ts';
import { Reconciler, type ReconcilerOptions } from '../../maintenance/reconciler.ts';
import { isStalled, operationStatus, type RecordStore } from '../../maintenance/record.ts';
import { refusal } from '../../maintenance/request.ts';
import { recordFile, untilStoreChange } from './file-store.ts';

/**
 * Runs the maintenance reconciler inside the supervisor. Also prevents `holdfast reload` from
 * overlapping with a maintenance operation, such as a password rotation.
 */
export class Maintenance {
  readonly #store: RecordStore;
  readonly #inTurn = pLimit(1);
  #isStarted = false;

  constructor(dataDir: string) {
    this.#store = recordFile(dataDir);
  }

  /**
   * Starts the reconciler. It resumes any interrupted maintenance operation, and runs new ones
   * until the signal aborts.
   */
  start(options: Pick<ReconcilerOptions, 'installation' | 'log' | 'signal'>): void {
    this.#isStarted = true;
    void new Reconciler({
      ...options,
      store: this.#store,
      operations: OPERATIONS,
      untilChange: untilStoreChange(options.signal),
      exclusively: (pass) => this.#inTurn(pass),
    }).run();
  }

  /** Records an operation that the CLI requests. */
  readonly write: RecordStore['write'] = async (record, version) => {
    if (this.#isStarted) return await this.#store.write(record, version);
    throw new Problem('The stack is still starting. Retry later.', { code: 'OPERATION_REFUSED' });
  };

  /**
   * The maintenance operation to show in `holdfast status`. An unreadable `operation.json` is
   * ignored here, because the reconciler logs that error.
   */
  async status(): Promise<ReturnType<typeof operationStatus>> {
    return operationStatus((await this.#store.read().catch(() => undefined))?.value);
  }

  /**
   * Runs a change, such as a reload, while the maintenance reconciler is suspended.
   * @throws Problem if a maintenance operation is in progress. A stalled operation is exempt,
   * because the change may be what unblocks that operation.
   */
  async exclusively<T>(change: () => Promise<T>): Promise<T> {
    const { value: record } = await this.#store.read();
    if (record?.outcome === null && !isStalled(record)) throw refusal(record);
    return await this.#inTurn(change);
  }
}
