import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchJson } from '../../../common/system/http.ts';
import { median } from '../../../common/values/median.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { portsFrom } from '../../../platform/local/stack/layout.ts';
import { cpuSeconds, noteTransientPeaks } from './usage.ts';

const POLL_MS = 500;
const STATUS_MS = 10_000;

export const backupStatus = async ({ basePort }: Stack): Promise<BackupView> =>
  (await fetchJson(portsFrom(basePort).backup, '/status', STATUS_MS)) as BackupView;

/** The measurements of one operation. */
export interface Observed {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** The longest interval between binary log uploads. */
  readonly gapSeconds: number;
  /** The median of the machine's one-minute load average. */
  readonly loadAverage: number;
}

/** Measures a stack during a sequence of operations. */
export class Observer {
  /** Peak RSS of the short-lived processes, MB. */
  readonly peaks = new Map<string, number>();
  readonly #stack: Stack;
  #restorableUntil = '';
  #uploadedMs = performance.now();

  constructor(stack: Stack) {
    this.#stack = stack;
  }

  async during(operation: () => Promise<unknown>): Promise<Observed> {
    const startMs = performance.now();
    const cpuBefore = cpuSeconds();
    const loads = [] as number[];
    const ended = operation().then(() => true);
    // Avoid an unhandled rejection. The loop below rethrows the error.
    ended.catch(() => undefined);
    let gapSeconds = 0;
    do {
      gapSeconds = Math.max(gapSeconds, await this.#secondsSinceUpload());
      loads.push(loadavg()[0] ?? 0);
      noteTransientPeaks(this.peaks);
    } while (!(await Promise.race([ended, sleep(POLL_MS, false)])));
    const seconds = (performance.now() - startMs) / 1000;
    return {
      seconds,
      cpuSeconds: cpuSeconds() - cpuBefore,
      gapSeconds,
      loadAverage: median(loads),
    };
  }

  /**
   * Returns the seconds since the last binary log upload. Only uploads that advance the latest
   * restorable time count, so that a stalled binary log stream is noticed.
   */
  async #secondsSinceUpload(): Promise<number> {
    const until = (await backupStatus(this.#stack).catch(() => undefined))?.restorableUntil ?? '';
    const seconds = (performance.now() - this.#uploadedMs) / 1000;
    if (until > this.#restorableUntil) {
      [this.#restorableUntil, this.#uploadedMs] = [until, performance.now()];
    }
    return seconds;
  }
}
