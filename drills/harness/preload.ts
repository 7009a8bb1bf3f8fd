import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Problem } from '../../common/errors/problem.ts';
import { run } from '../../common/system/run.ts';
import { reasonOf } from '../../common/terminal/reports.ts';

/** Returns a missing prerequisite for preloading a library on this machine, if any. */
export function missingForPreload(): string | undefined {
  if (process.platform !== 'linux') return 'Linux';
  return spawnSync('cc', ['--version']).error ? 'a C compiler (cc) on PATH' : undefined;
}

/**
 * Compiles a C file to a library for LD_PRELOAD.
 * @throws Problem when it does not compile
 */
export async function compileLibrary(source: string, library: string): Promise<void> {
  try {
    await run(['cc', '-shared', '-fPIC', '-O2', '-o', library, source, '-ldl']);
  } catch (cause) {
    throw new Problem(
      `Compiling ${source} failed: ${reasonOf(cause)}\nInstall the C library's headers, for example with apt install libc6-dev.`,
      { code: 'PROGRAM_MISSING', cause },
    );
  }
}

/**
 * Checks that a process has mapped a library's control file. The dynamic linker only warns if
 * preloading fails.
 */
export const hasMapped = (pid: number, file: string): boolean =>
  readFileSync(`/proc/${pid}/maps`, 'utf8').includes(`${file}\n`);
