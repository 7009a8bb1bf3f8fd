import { realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileLibrary, hasMapped } from '../harness/preload.ts';

interface Delays {
  readonly syncMs: number;
  readonly roundTripMs: number;
  /** The duration of a page read, of which a member serves three at once. Default: 0. */
  readonly readMs?: number;
}

/** Adds latency to fsyncs, page reads and round trips with a preloaded library. Initially adds none. */
export class Latency {
  /** The path of the compiled library, for LD_PRELOAD. */
  readonly library: string;
  /** The path of the file that holds the delays, for LATENCY_FILE. */
  readonly file: string;

  private constructor(directory: string) {
    [this.library, this.file] = [join(directory, 'latency.so'), join(directory, 'latency')];
  }

  /** @throws Problem when the library does not compile */
  static async build(directory: string): Promise<Latency> {
    const latency = new Latency(realpathSync(directory));
    await compileLibrary(join(import.meta.dirname, 'latency.c'), latency.library);
    writeFileSync(latency.file, new Int32Array(3));
    return latency;
  }

  set({ syncMs, roundTripMs, readMs = 0 }: Delays): void {
    // Overwrite the file without truncating it, because running processes have mapped it into
    // memory.
    writeFileSync(this.file, Int32Array.of(syncMs * 1000, roundTripMs * 1000, readMs * 1000), {
      flag: 'r+',
    });
  }

  /** Checks that a process has loaded the library. */
  appliesTo(pid: number): boolean {
    return hasMapped(pid, this.file);
  }
}
