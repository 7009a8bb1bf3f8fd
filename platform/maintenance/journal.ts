import pLimit from 'p-limit';
import { withProgress, type OperationRecord, type RecordStore } from './record.ts';

/** Serializes the reconciler's updates to one operation record. */
export class Journal {
  readonly #store: RecordStore;
  readonly #id: string;
  readonly #inTurn = pLimit(1);

  constructor(store: RecordStore, id: string) {
    this.#store = store;
    this.#id = id;
  }

  /**
   * Applies a change to the operation's record.
   * @throws Error when the operation has ended or was replaced, or the record cannot be written
   */
  update(change: (record: OperationRecord) => OperationRecord): Promise<void> {
    return this.#inTurn(async () => {
      const { value, version } = await this.#store.read();
      const isCurrent = value?.id === this.#id && value.outcome === null;
      if (!isCurrent || !(await this.#store.write(change(value), version)))
        throw new Error('Another process has changed the operation record.');
    });
  }

  /** Appends a progress line. The line is dropped if the write fails. */
  report(text: string): void {
    this.update((record) => withProgress(record, text)).catch(() => undefined);
  }
}
