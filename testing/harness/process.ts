import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Kills a test's servers and deletes their directory when the test process ends, however it ends. */
export interface Guardian {
  /** A directory for the servers. */
  readonly directory: string;
  /**
   * True after {@link Guardian.end}. No server may start then, because it would never be killed.
   */
  readonly over: () => boolean;
  /** Registers a process group to be killed at cleanup. */
  readonly watch: (pgid: number) => void;
  /** Unregisters a process group that has exited. */
  readonly forget: (pgid: number) => void;
  /** Kills everything that is left, and deletes the directory. */
  readonly end: () => Promise<void>;
}

/**
 * The cleanup script. It reads lines of `+PGID` (register a process group) and `-PGID`
 * (unregister), and cleans up when stdin closes. stdin closes even if the test process is killed.
 */
const SCRIPT = `
groups=' '
while read -r line; do
  pgid=\${line#?}
  case $line in
    +*) groups="$groups$pgid " ;;
    *) groups="\${groups%% $pgid *} \${groups#* $pgid }" ;;
  esac
done
for pgid in $groups; do kill -9 "-$pgid" 2>/dev/null; done
for try in 1 2 3 4 5 6 7 8 9 10; do rm -rf "$1" 2>/dev/null; [ -e "$1" ] || break; sleep 0.1; done
`;

/**
 * Starts a separate shell process that kills the test's servers and deletes their directory when
 * the test process ends.
 * @param name part of the temporary directory's name
 */
export function startGuardian(name: string): Guardian {
  const directory = mkdtempSync(join(tmpdir(), `holdfast-${name}-`));
  const shell = spawn('sh', ['-c', SCRIPT, 'guardian', directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const ended = new Promise<void>((resolve) => shell.once('exit', () => resolve()));
  shell.unref();
  shell.stdin.on('error', () => undefined);
  if ('unref' in shell.stdin && typeof shell.stdin.unref === 'function') shell.stdin.unref();
  let over = false;
  return {
    directory,
    over: () => over,
    watch: (pgid) => shell.stdin.write(`+${pgid}\n`),
    forget: (pgid) => shell.stdin.write(`-${pgid}\n`),
    end: () => {
      over = true;
      shell.ref();
      shell.stdin.end();
      return ended;
    },
  };
}

/** Signals that tests send. */
export type TestSignal = 'SIGTERM' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT';

/** A server in a process group of its own. It can be started again after it has ended. */
export class ServerProcess {
  readonly #guardian: Guardian;
  readonly #log: string;
  #child: ChildProcess | undefined;
  #ended: Promise<unknown> = Promise.resolve();
  #last: TestSignal | undefined;

  /** @param log the path of the file to which the server's output is appended */
  constructor(guardian: Guardian, log: string) {
    this.#guardian = guardian;
    this.#log = log;
  }

  /** The PID, which is also the process group ID, or 0 if the server is not running. */
  get pid(): number {
    return this.running ? (this.#child?.pid ?? 0) : 0;
  }

  get running(): boolean {
    const child = this.#child;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** Settles when the server exits, or immediately if it is not running. */
  get ended(): Promise<unknown> {
    // Keep the event loop alive. Otherwise node:test could run its `after` hooks too early.
    this.#child?.ref();
    return this.#ended;
  }

  /** Starts the server without waiting for it to be ready. */
  spawn(argv: readonly string[], env: Readonly<Record<string, string>>): void {
    const [program = '', ...args] = argv;
    if (this.running) throw new Error(`${program} runs already as pid ${this.pid}: end it first`);
    if (this.#guardian.over()) throw new Error(`${program} is not started: its test is over`);
    const log = openSync(this.#log, 'a');
    const child = spawn(program, args, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...env },
      detached: true,
    });
    closeSync(log);
    const pgid = child.pid ?? 0;
    if (pgid > 0) this.#guardian.watch(pgid);
    child.unref();
    this.#child = child;
    this.#ended = once(child, 'exit').finally(() => this.#guardian.forget(pgid));
  }

  /**
   * Sends a signal to the process group. For SIGTERM and SIGKILL, waits until the server has
   * exited. For SIGSTOP, waits until all its threads have stopped.
   */
  async kill(signal: TestSignal): Promise<void> {
    if (!this.running) return;
    process.kill(-this.pid, signal);
    this.#last = signal;
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await this.ended;
    const isAwaited = (): boolean => this.#last === 'SIGSTOP' && this.running;
    while (isAwaited() && !(await isStopped(this.pid))) await sleep(2);
  }
}

/**
 * Whether all threads have stopped, which takes time on a busy machine. Always true without /proc.
 */
async function isStopped(pid: number): Promise<boolean> {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const states = await Promise.all(
    threads.map(async (thread) => {
      const stat = await readFile(`/proc/${pid}/task/${thread}/stat`, 'utf8').catch(() => ') X');
      return stat[stat.lastIndexOf(')') + 2] ?? 'X';
    }),
  );
  return states.every((state) => 'TXZ'.includes(state));
}
