import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { signalGroup } from '../../common/system/processes.ts';

/** How to start a client or a web server. */
export interface Launch {
  readonly argv: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

const KEPT_CHARACTERS = 4000;

/** A child process in its own process group. Disposing it kills the group. */
export class Child implements AsyncDisposable {
  readonly process: ChildProcessWithoutNullStreams;
  /** Resolves when the process has exited, or has failed to start. */
  readonly ended: Promise<void>;
  protected hasEnded = false;
  #errors = '';

  constructor({ argv: [program = '', ...args], env, cwd }: Launch) {
    this.process = spawn(program, args, { env: { ...process.env, ...env }, cwd, detached: true });
    const keep = (text: string): void => {
      this.#errors = (this.#errors + text).slice(-KEPT_CHARACTERS);
    };
    this.process.stderr.setEncoding('utf8').on('data', keep);
    this.process.on('error', ({ message }) => keep(message));
    this.process.stdin.on('error', () => undefined);
    this.ended = new Promise((resolve) => {
      this.process.once('close', () => {
        this.hasEnded = true;
        resolve();
      });
    });
  }

  /** The last lines of the child's standard error, without stack frames. */
  get errors(): string {
    const lines = this.#errors.split('\n').filter((line) => /^\S/.test(line));
    return lines.slice(-3).join(' / ');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { pid } = this.process;
    if (pid !== undefined && !this.hasEnded) signalGroup(pid, 'SIGKILL');
    await this.ended;
  }
}
