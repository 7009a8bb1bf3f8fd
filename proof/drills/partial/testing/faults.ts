import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  closeSync,
  cpSync,
  openSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { groupMembers, signalGroup } from '../../../../common/system/processes.ts';

/* Partial failures of one process, injected from outside. Disposing of a fault ends it. */

const PAGE_BYTES = 4096;
const run = (program: string, ...args: string[]): void => void execFileSync(program, args);
const ending = (end: () => void): Disposable => ({ [Symbol.dispose]: end });

/** The reason to skip a test that needs these faults, or false. */
export const NEEDS_ROOT: string | false =
  (process.getuid?.() !== 0 || spawnSync('nft', ['list', 'tables']).status !== 0) &&
  'needs root on Linux, and nft';

const dropRules = (table: string, match: string, ports: readonly number[]): string =>
  `table inet ${table} { chain out { type filter hook output priority 0; ${match} tcp dport { ${ports.join()} } drop; }; }`;

/** Silently drops what a process group sends to these ports on this machine. */
export function cutOff(group: number, ports: readonly number[]): Disposable {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-cgroup-'));
  const name = `holdfast_test_${group}`;
  run('mount', '-t', 'cgroup', '-o', 'net_cls', 'net_cls', root);
  mkdirSync(join(root, name));
  writeFileSync(join(root, name, 'net_cls.classid'), String(group));
  const move = (pids: readonly unknown[], to: string): void => {
    for (const pid of pids)
      spawnSync('sh', ['-c', 'echo "$1" >"$2/cgroup.procs"', 'sh', String(pid), to]);
  };
  move(
    groupMembers(group).map(({ pid }) => pid),
    join(root, name),
  );
  run('nft', dropRules(name, `oif lo meta cgroup ${group}`, ports));
  return ending(() => {
    run('nft', 'delete', 'table', 'inet', name);
    const inside = (): string[] =>
      readFileSync(join(root, name, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? [];
    while (inside().length > 0) move(inside(), root);
    rmdirSync(join(root, name));
    run('umount', root);
    rmdirSync(root);
  });
}

/** Silently drops what the network namespace of a process sends to these ports of other hosts. */
export function cutOffNamespace(pid: number, ports: readonly number[]): Disposable {
  // The namespace may outlive the process.
  const namespace = openSync(`/proc/${pid}/ns/net`, 'r');
  const nft = (command: string): void =>
    run('nsenter', `--net=/proc/${process.pid}/fd/${namespace}`, 'nft', command);
  nft(dropRules('holdfast_test', 'oif != lo', ports));
  return ending(() => {
    nft('delete table inet holdfast_test');
    closeSync(namespace);
  });
}

/** Lets a process group run for 30 ms in each second. */
export function slowDown(group: number): Disposable {
  let stop: NodeJS.Timeout | undefined;
  signalGroup(group, 'SIGSTOP');
  const resume = setInterval(() => {
    signalGroup(group, 'SIGCONT');
    stop = setTimeout(() => signalGroup(group, 'SIGSTOP'), 30);
  }, 1000);
  return ending(() => {
    clearInterval(resume);
    clearTimeout(stop);
    signalGroup(group, 'SIGCONT');
  });
}

export function pause(...groups: readonly number[]): Disposable {
  for (const group of groups) signalGroup(group, 'SIGSTOP');
  return ending(() => groups.forEach((group) => signalGroup(group, 'SIGCONT')));
}

/** A file system for one process's directory and log. The process must be restarted to use it. */
export class OwnDisk implements Disposable {
  readonly #directory: string;
  readonly #log: string;

  constructor(directory: string, logFile: string) {
    this.#directory = directory;
    this.#log = join(directory, 'own.log');
    const staging = mkdtempSync(join(tmpdir(), 'holdfast-disk-'));
    if (existsSync(directory)) cpSync(directory, staging, { recursive: true });
    mkdirSync(directory, { recursive: true });
    run('mount', '-t', 'tmpfs', '-o', 'size=3g', 'tmpfs', directory);
    cpSync(staging, directory, { recursive: true });
    rmSync(staging, { recursive: true });
    writeFileSync(this.#log, '');
    rmSync(logFile);
    symlinkSync(this.#log, logFile);
  }

  /** Keeps the disk full, even if the process deletes files. */
  fill(): Disposable {
    const filler = join(this.#directory, 'filler');
    const { blocks, bfree, bsize } = statfsSync(this.#directory);
    run('mount', '-o', `remount,size=${(blocks - bfree) * bsize + 2 ** 20}`, this.#directory);
    // Fill the log's last page, so that its next line fails too.
    appendFileSync(this.#log, '\n'.repeat(PAGE_BYTES - (statSync(this.#log).size % PAGE_BYTES)));
    const topUp = (): void => {
      try {
        for (;;) appendFileSync(filler, Buffer.alloc(PAGE_BYTES));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      }
    };
    topUp();
    const timer = setInterval(topUp, 50);
    return ending(() => {
      clearInterval(timer);
      rmSync(filler);
      run('mount', '-o', 'remount,size=3g', this.#directory);
    });
  }

  [Symbol.dispose](): void {
    run('umount', '--lazy', this.#directory);
  }
}
