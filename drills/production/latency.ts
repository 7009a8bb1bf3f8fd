import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PreloadedLibrary } from '../harness/preload.ts';

interface Delays {
  readonly syncMs: number;
  readonly roundTripMs: number;
  /** The duration of a page read, of which a member serves three at once. Default: 0. */
  readonly readMs?: number;
}

/** Adds latency to fsyncs, page reads and round trips with a preloaded library. Initially adds none. */
export class Latency extends PreloadedLibrary {
  /** @throws Problem when the library does not compile */
  static build(directory: string): Promise<Latency> {
    const latency = new Latency(directory, join(import.meta.dirname, 'latency.c'));
    return latency.create(3 * Int32Array.BYTES_PER_ELEMENT);
  }

  set({ syncMs, roundTripMs, readMs = 0 }: Delays): void {
    // Overwrite the file without truncating it, because running processes have mapped it into
    // memory.
    writeFileSync(this.file, Int32Array.of(syncMs * 1000, roundTripMs * 1000, readMs * 1000), {
      flag: 'r+',
    });
  }
}
