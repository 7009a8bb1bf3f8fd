import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import { reserveFiles } from '../../common/servers/mysql/reserve.ts';
import { run as runProgram } from '../../common/system/run.ts';

const COMMAND_MS = 20_000;
/** The size of a disk image, which is a sparse file. A member needs about 300 MB. */
const SIZE = '1500M';
const MOST_FILLERS = 64;
const PROGRAMS = ['mkfs.ext4', 'mount', 'fsfreeze', 'fallocate', 'perl'];
const CAP_SYS_ADMIN = 1n << 21n;

/**
 * A Perl script that shuts down the file systems of the given directories at once, discarding
 * unsynced writes. The ioctl is EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH (Linux,
 * fs/ext4/ext4.h).
 */
const SHUT_DOWN =
  'my $flags = pack("L", 2);' +
  ' my @disks = map { sysopen(my $disk, $_, 0) || die "$_: $!"; $disk } @ARGV;' +
  ' for (@disks) { ioctl($_, 0x8004587D, $flags) || die "$!" }';
/** Retries the unmount until no process has a file open on the disk. */
const UNMOUNT = 'until umount "$1" 2>/dev/null; do sleep 0.1; done';

interface Disk {
  readonly name: string;
  readonly directory: string;
  readonly size: string;
  isFrozen: boolean;
}

/**
 * A disk for each member, which a drill can fill or freeze. Each disk is a file system image,
 * mounted on the member's directory. Requires root on Linux.
 */
export class Disks {
  readonly #disks: readonly Disk[];

  private constructor(disks: readonly Disk[]) {
    this.#disks = disks;
  }

  /** Returns a missing prerequisite for mounting disks on this machine, if any. */
  static missingPrerequisite(): string | undefined {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'root on Linux';
    const [, effective = '0'] =
      /^CapEff:\s*(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
    if ((BigInt(`0x${effective}`) & CAP_SYS_ADMIN) === 0n) return 'the capability CAP_SYS_ADMIN';
    if (!existsSync('/dev/loop-control')) return 'loop devices (/dev/loop-control)';
    const program = PROGRAMS.find((name) => spawnSync(name, ['-V']).error !== undefined);
    return program && `${program} on PATH`;
  }

  /**
   * Creates and mounts the disks. The caller must close them.
   * @param dataDir the data directory of a stack that has never run
   * @param size as for `truncate`, such as `400M`
   * @throws Problem if a prerequisite is missing or a disk cannot be created
   */
  static async open(dataDir: string, names: readonly string[], size = SIZE): Promise<Disks> {
    const missing = Disks.missingPrerequisite();
    if (missing !== undefined) {
      throw new Problem(`This drill mounts a disk for each member, which requires ${missing}.`);
    }
    const disks = new Disks(
      names.map((name) => ({ name, directory: join(dataDir, name), size, isFrozen: false })),
    );
    try {
      for (const name of names) await disks.replace(name);
      return disks;
    } catch (cause) {
      disks.close();
      throw new Problem(`Cannot create the disks for this drill: ${(cause as Error).message}`, {
        cause,
      });
    }
  }

  /** Mounts a new, empty disk in place of one that is powered off or does not exist yet. */
  async replace(name: string): Promise<void> {
    const { directory, size } = this.#named(name);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    rmSync(`${directory}.disk`, { force: true });
    await run('truncate', '--size', size, `${directory}.disk`);
    await run('mkfs.ext4', '-q', '-F', '-m', '0', `${directory}.disk`);
    await this.powerOn(name);
  }

  /** Blocks all writes to a disk until {@link thaw}. Reads still work. */
  async freeze(name: string): Promise<void> {
    const disk = this.#mounted(name);
    disk.isFrozen = true;
    await run('fsfreeze', '--freeze', disk.directory);
  }

  /** Unblocks writes. Safe to call more than once. */
  thaw(name: string): void {
    const disk = this.#named(name);
    if (disk.isFrozen)
      spawnSync('fsfreeze', ['--unfreeze', disk.directory], { timeout: COMMAND_MS });
    disk.isFrozen = false;
  }

  /**
   * Fills a disk completely, so that it stays full: the space of the member's reserve is taken too.
   * @returns the number of bytes that were free
   */
  async fill(name: string): Promise<number> {
    const bytes = await this.fillBesideReserve(name);
    const { directory } = this.#mounted(name);
    for (const file of reserveFiles(directory)) rmSync(file, { force: true });
    await this.fillBesideReserve(name);
    return bytes;
  }

  /** Takes all free space of a disk. @returns the number of bytes that were free */
  async fillBesideReserve(name: string): Promise<number> {
    const { directory } = this.#mounted(name);
    const first = fillersIn(directory).length;
    const { bavail, bsize } = await statfs(directory);
    // The member is still writing, so a large file may not fit. Retry with ever smaller files.
    for (let bytes = bavail * bsize, at = 0; bytes >= bsize && at < MOST_FILLERS; at += 1) {
      await run(
        'fallocate',
        '--length',
        String(Math.floor(bytes)),
        fillerIn(directory, first + at),
      ).catch(() => undefined);
      const left = await statfs(directory);
      bytes = Math.min(left.bavail * left.bsize, at % 2 === 0 ? bytes : bytes / 2);
    }
    return bavail * bsize;
  }

  /** Takes all but `bytes` of a disk's free space. */
  async leave(name: string, bytes: number): Promise<void> {
    const { directory } = this.#mounted(name);
    const { bavail, bsize } = await statfs(directory);
    const filler = fillerIn(directory, fillersIn(directory).length);
    await run('fallocate', '--length', String(bavail * bsize - bytes), filler);
  }

  /** Frees the space that {@link fill} took. Safe to call more than once. */
  empty(name: string): void {
    const { directory } = this.#named(name);
    for (const file of fillersIn(directory)) rmSync(join(directory, file), { force: true });
  }

  /**
   * Simulates a simultaneous power loss of the disks, which discards unsynced writes. The caller
   * must first kill the processes that use the disks. The directories are empty until {@link
   * powerOn}.
   */
  async powerOff(names = this.#disks.map(({ name }) => name)): Promise<void> {
    const directories = names.map((name) => this.#mounted(name).directory);
    await run('perl', '-e', SHUT_DOWN, ...directories);
    for (const directory of directories)
      await run('timeout', '10', 'sh', '-c', UNMOUNT, 'sh', directory);
  }

  /** Mounts a disk again, with the data that had been synced. */
  async powerOn(name: string): Promise<void> {
    const { directory } = this.#named(name);
    await run('mount', '-o', 'loop', `${directory}.disk`, directory);
  }

  /** Thaws and unmounts all disks. Safe to call more than once. */
  close(): void {
    for (const { name, directory } of this.#disks) {
      this.thaw(name);
      spawnSync('umount', ['--lazy', directory], { timeout: COMMAND_MS });
    }
  }

  /**
   * Returns a disk after checking that it is mounted. A fault on an unmounted disk's directory
   * would hit the host's file system.
   */
  #mounted(name: string): Disk {
    const disk = this.#named(name);
    if (statSync(disk.directory).dev !== statSync(dirname(disk.directory)).dev) return disk;
    throw new Error(`The disk of ${name} is not mounted, so no fault is injected there.`);
  }

  #named(name: string): Disk {
    const found = this.#disks.find((disk) => disk.name === name);
    if (found === undefined) throw new Error(`No disk was created for ${name}.`);
    return found;
  }
}

const fillerIn = (directory: string, at: number): string => join(directory, `filler-${at}`);

const fillersIn = (directory: string): readonly string[] =>
  existsSync(directory) ? readdirSync(directory).filter((file) => file.startsWith('filler-')) : [];

const run = (...argv: readonly string[]): Promise<unknown> =>
  runProgram(argv, { signal: AbortSignal.timeout(COMMAND_MS) });
