import { closeSync, constants, mkdirSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import { compileLibrary, missingForPreload } from '../harness/preload.ts';

/**
 * A wall clock for each member, which a drill can shift while the member runs. The members preload
 * a small library that reads their clock offset from a file. A shift does not change the duration
 * of waits that are in progress.
 */
export class Clocks {
  readonly #dataDir: string;
  /** The path of the compiled library, for LD_PRELOAD. */
  readonly library: string;

  private constructor(dataDir: string, library: string) {
    this.#dataDir = dataDir;
    this.library = library;
  }

  /**
   * Compiles the clock library, and gives each named member a clock offset of 0.
   * @param dataDir the data directory of a stack that has never run
   * @throws Problem if a prerequisite is missing
   */
  static async open(dataDir: string, names: readonly string[]): Promise<Clocks> {
    const missing = missingForPreload();
    if (missing !== undefined) throw new Problem(`This drill requires ${missing}.`);
    const library = join(dataDir, 'clock.so');
    await compileLibrary(join(import.meta.dirname, 'clock.c'), library);
    const clocks = new Clocks(dataDir, library);
    for (const name of names) {
      mkdirSync(join(dataDir, name), { recursive: true, mode: 0o700 });
      clocks.set(name, 0);
    }
    return clocks;
  }

  /**
   * Shifts a member's clock.
   * @param seconds how far the clock is ahead of the real time
   */
  set(name: string, seconds: number): void {
    // Overwrite the file in place, because the member has memory-mapped it.
    const file = openSync(
      join(this.#dataDir, name, 'clock-offset'),
      constants.O_RDWR | constants.O_CREAT,
      0o600,
    );
    writeSync(file, new BigInt64Array([BigInt(seconds)]), 0, BigInt64Array.BYTES_PER_ELEMENT, 0);
    closeSync(file);
  }
}
