import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { run } from '../../../common/system/run.ts';
import { reasonOf } from '../../../common/terminal/reports.ts';

/** Adds latency to fsyncs and network round trips with a preloaded library. Initially adds none. */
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
    const source = join(import.meta.dirname, 'latency.c');
    await run(['cc', '-shared', '-fPIC', '-O2', '-o', latency.library, source]).catch(
      (cause: unknown) => {
        throw new Problem(
          `Compiling ${source} failed: ${reasonOf(cause)}\nInstall the C library's headers, for example with apt install libc6-dev.`,
          { code: 'PROGRAM_MISSING', cause },
        );
      },
    );
    writeFileSync(latency.file, new Int32Array(2));
    return latency;
  }

  set({ syncMs, roundTripMs }: { readonly syncMs: number; readonly roundTripMs: number }): void {
    // Overwrite the file without truncating it, because running processes have mapped it into
    // memory.
    writeFileSync(this.file, Int32Array.of(syncMs * 1000, roundTripMs * 1000), { flag: 'r+' });
  }

  /**
   * Checks that a process has loaded the library. The dynamic linker only warns if preloading
   * fails.
   */
  appliesTo(pid: number): boolean {
    return readFileSync(`/proc/${pid}/maps`, 'utf8').includes(`${this.file}\n`);
  }
}
