import { Mutex } from '../../../common/async/mutex.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { OPERATIONS } from '../../../maintenance/operations.ts';
import { Reconciler, type ReconcilerOptions } from '../../../maintenance/reconciler.ts';
import { isStalled, operationStatus, type RecordStore } from '../../../maintenance/record.ts';
import { refusal } from '../../../maintenance/request.ts';
import { recordFile } from './file-store.ts';

/**
 * Runs the reconciler inside the supervisor, and keeps reloads from overlapping with its
 * operations.
 */
export class Maintenance {
  readonly #store: RecordStore;
  readonly #mutex = new Mutex();
  #isStarted = false;

  constructor(dataDir: string) {
    this.#store = recordFile(dataDir);
  }

  /** Resumes the recorded operation, and serves requests until the signal aborts. */
  start(options: Pick<ReconcilerOptions, 'installation' | 'log' | 'signal'>): void {
    this.#isStarted = true;
    void new Reconciler({
      ...options,
      store: this.#store,
      operations: OPERATIONS,
      exclusively: (pass) => this.#mutex.run(pass),
    }).run();
  }

  /** Records an operation that the CLI requests. */
  readonly write: RecordStore['write'] = async (record, version) => {
    if (this.#isStarted) return await this.#store.write(record, version);
    throw new Problem('The stack is still starting. Retry later.', { code: 'OPERATION_REFUSED' });
  };

  /** An unreadable record does not fail the status. The reconciler reports it as an event. */
  async status(): Promise<ReturnType<typeof operationStatus>> {
    return operationStatus((await this.#store.read().catch(() => undefined))?.value);
  }

  /**
   * Makes a change while the reconciler is suspended.
   * @throws Problem during an operation, unless the operation is stalled, since it may need this
   * change to continue
   */
  async exclusively<T>(change: () => Promise<T>): Promise<T> {
    const { value: record } = await this.#store.read();
    if (record?.outcome === null && !isStalled(record)) throw refusal(record);
    return await this.#mutex.run(change);
  }
}
