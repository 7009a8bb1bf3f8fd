import type { Logger } from 'pino';
import { entryOf, processIn } from '../../common/history/classify.ts';
import type { HistoryEntry } from '../../common/history/entry.ts';
import { Recorder, type RecorderOptions } from '../../common/history/recorder.ts';
import type { OperatorEvent } from '../journal.ts';
import { countSessions, type Gateways } from './sessions.ts';

/** Where a platform keeps the operator's history. */
export interface HistoryAccess extends Pick<RecorderOptions, 'update' | 'intervalMs'> {
  readonly gateways: Gateways;
  /** False for a standby operator, whose events would duplicate the leader's. */
  readonly isRecording: () => boolean;
}

/** Records the operator's events durably, and adds session counts to each change of the primary. */
export class OperatorHistory {
  readonly recorder: Recorder;
  readonly #name: string;
  readonly #access: HistoryAccess;
  readonly #closing = new AbortController();
  /** The counts in progress, by the time of their entry. */
  readonly #counting = new Map<string, Promise<void>>();

  /** @param isBusy whether the primary is changing, in which case writes are postponed */
  constructor(name: string, access: HistoryAccess, log: Logger, isBusy: () => boolean) {
    this.#name = name;
    this.#access = access;
    this.recorder = new Recorder({
      name,
      isBusy,
      intervalMs: access.intervalMs,
      update: async (change) => {
        const entries = await access.update(change);
        // This includes the last failover of an operator that died before it could count.
        for (const entry of entries) if (entry.failover?.sessions === null) this.#count(entry);
        return entries;
      },
      failed: ({ message }) =>
        log.warn(`Writing the event history failed, and will be retried: ${message}`),
    });
  }

  /** Records an event of the journal. */
  note(event: OperatorEvent): void {
    if (!this.#access.isRecording()) return;
    this.recorder.record(entryOf(processIn(event.text) ?? this.#name, event));
  }

  /** Records a change of the primary. */
  promoted(entry: HistoryEntry): void {
    if (!this.#access.isRecording()) return;
    this.recorder.record(entry);
    this.#count(entry);
  }

  /** Counts the sessions once more, and writes what is queued. Never rejects. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.recorder.flush(), ...this.#counting.values()]);
    await this.recorder.flush();
  }

  #count(entry: HistoryEntry): void {
    const { at, failover } = entry;
    if (failover === undefined || this.#counting.has(at)) return;
    const follow = async (): Promise<void> => {
      const counts = countSessions(entry, this.#access.gateways, this.#closing.signal);
      for await (const sessions of counts)
        this.recorder.record({ ...entry, failover: { ...failover, sessions } });
    };
    this.#counting.set(
      at,
      follow().finally(() => this.#counting.delete(at)),
    );
  }
}
