import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freeBytes } from '../../common/system/directories.ts';
import { temporaryDirectory } from '../directory.ts';

function canMount(): boolean {
  const directory = temporaryDirectory('holdfast-mount-');
  const { status } = spawnSync('mount', ['-t', 'tmpfs', 'tmpfs', directory]);
  return status === 0 && spawnSync('umount', [directory]).status === 0;
}

/** The `skip` option of a test that uses {@link SmallVolume}. */
export const NEEDS_MOUNT: string | false = !canMount() && 'needs the privilege to mount a tmpfs';

/** A tmpfs that is mounted on a directory until it is disposed of. */
export class SmallVolume implements Disposable {
  readonly directory: string;

  constructor(directory: string, bytes: number) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'tmpfs', directory]);
  }

  resize(bytes: number): void {
    execFileSync('mount', ['-o', `remount,size=${bytes}`, this.directory]);
  }

  /** Takes all the free space, as another program would, until the result is disposed of. */
  fill(): Disposable {
    const filler = join(this.directory, 'filler');
    try {
      for (;;) appendFileSync(filler, Buffer.alloc(freeBytes(this.directory) + 1));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
    return { [Symbol.dispose]: () => rmSync(filler, { force: true }) };
  }

  [Symbol.dispose](): void {
    execFileSync('umount', ['--lazy', this.directory]);
  }
}
