import { spawnSync } from 'node:child_process';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import { run } from '../../common/system/run.ts';
import { reasonOf } from '../../common/terminal/reports.ts';

const STANDARD = '-std=c23';

/** Returns a missing prerequisite for preloading a library on this machine, if any. */
export function missingForPreload(): string | undefined {
  if (process.platform !== 'linux') return 'Linux';
  return spawnSync('cc', [STANDARD, '-E', '-x', 'c', '/dev/null']).status === 0
    ? undefined
    : 'a C23 compiler (cc) on PATH, such as GCC 16';
}

/**
 * Compiles a C file to a library for LD_PRELOAD.
 * @throws Problem when it does not compile
 */
export async function compileLibrary(source: string, library: string): Promise<void> {
  try {
    await run(['cc', STANDARD, '-shared', '-fPIC', '-O2', '-o', library, source, '-ldl']);
  } catch (cause) {
    throw new Problem(
      `Compiling ${source} failed: ${reasonOf(cause)}\nInstall the C library's headers, for example with apt install libc6-dev.`,
      { code: 'PROGRAM_MISSING', cause },
    );
  }
}

/** A library for LD_PRELOAD, with a control file that it maps into the memory of each process. */
export class PreloadedLibrary {
  /** The path of the compiled library. */
  readonly library: string;
  /** The path of the control file. */
  readonly file: string;
  readonly #source: string;

  /** @param source the library's C file */
  protected constructor(directory: string, source: string) {
    this.#source = source;
    this.file = join(realpathSync(directory), basename(source, '.c'));
    this.library = `${this.file}.so`;
  }

  /** Compiles the library, and fills its control file with zeros. */
  protected async create(bytes: number): Promise<this> {
    await compileLibrary(this.#source, this.library);
    writeFileSync(this.file, Buffer.alloc(bytes));
    return this;
  }

  /** Checks that a process has loaded the library. The dynamic linker only warns if it has not. */
  appliesTo(pid: number): boolean {
    return readFileSync(`/proc/${pid}/maps`, 'utf8').includes(`${this.file}\n`);
  }

  /** @throws Problem if a running MySQL member or sync proxy has not loaded the library */
  checkLoadedBy(
    processes: readonly { readonly name: string; readonly pid: number | null }[],
  ): void {
    for (const { name, pid } of processes)
      if (/^(mysql|sync)-/.test(name) && (pid === null || !this.appliesTo(pid)))
        throw new Problem(
          `${name} has not loaded ${this.library}. Set TMPDIR to a path without spaces or colons, on a file system without noexec.`,
        );
  }
}
