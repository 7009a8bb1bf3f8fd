import { Problem } from '../../../common/errors/problem.ts';
import { missingForPreload } from '../../../drills/harness/preload.ts';
import { Latency } from '../../../drills/production/latency.ts';

/** The time that is added to each sync, to imitate a cloud provider's network disk. */
export const SLOW_SYNC_MS = 2;

/** Whether this machine can compile and preload the library that delays syncs. */
export const supportsSlowDisk = (): boolean => missingForPreload() === undefined;

/** Delays the syncs of running servers, so that cases for both disks can share their clusters. */
export class SlowDisk {
  readonly #latency: Latency;

  private constructor(latency: Latency) {
    this.#latency = latency;
  }

  /** @throws Problem if the library does not compile */
  static async create(directory: string): Promise<SlowDisk> {
    return new SlowDisk(await Latency.build(directory));
  }

  /** The environment variables with which a server must start. */
  get env(): Readonly<Record<string, string>> {
    return { LD_PRELOAD: this.#latency.library, LATENCY_FILE: this.#latency.file };
  }

  /** Turns the delay on or off for all servers. It is initially off. */
  set(isSlow: boolean): void {
    this.#latency.set({ syncMs: isSlow ? SLOW_SYNC_MS : 0, roundTripMs: 0 });
  }

  /** Makes each page read take 1 ms, and limits each server to 3,000 a second. */
  slowReads(): void {
    this.#latency.set({ syncMs: 0, roundTripMs: 0, readMs: 1 });
  }

  /** @throws Problem if the delay does not apply to this process */
  check(name: string, pid: number): void {
    if (this.#latency.appliesTo(pid)) return;
    throw new Problem(
      `${name} has not loaded ${this.#latency.library}. Set TMPDIR to a path without spaces or colons, on a file system without noexec.`,
    );
  }
}
