import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../errors/problem.ts';
import { argvOf, type Program } from '../../system/run.ts';
import { isUsableDirectory, keepalivedConf, TRACK_FILES } from './conf.ts';
import type { NodeSettings } from './node.ts';

const CONF = 'keepalived.conf';
const STOP_MS = 3000;
/**
 * How long after keepalived starts a reload is allowed. An earlier SIGHUP could arrive before the
 * signal handlers are set up, and kill the process.
 */
const STARTUP_MS = 1000;

/**
 * A keepalived process, and the files that control it. keepalived starts in the VRRP fault state,
 * in which it cannot hold the virtual IP.
 */
export class Keepalived {
  readonly #directory: string;
  readonly #written = new Map<string, string>();
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  readonly #startedAt = performance.now();
  #failure: string | undefined;

  /** @throws Problem when keepalived cannot use the directory */
  constructor(program: Program, directory: string, node: NodeSettings) {
    if (!isUsableDirectory(directory))
      throw new Problem(
        `keepalived cannot use ${directory}: the path contains a quote, a backslash or a dollar sign. Choose another directory.`,
        { code: 'INVALID_CONFIG' },
      );
    this.#directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o750 });
    this.#write(CONF, keepalivedConf(node, directory));
    this.setHealthy(false);
    this.setPenalty(0);
    const pid = join(directory, 'keepalived.pid');
    const vrrpPid = join(directory, 'vrrp.pid');
    // Stale PID files could name an unrelated process, and keepalived would then refuse to start.
    for (const file of [pid, vrrpPid]) rmSync(file, { force: true });
    // Without --dont-respawn, the parent process would hide a crash of the VRRP process.
    const flags = ['--dont-fork', '--dont-respawn', '--vrrp', '--log-console', '--no-syslog'];
    // Pass a relative configuration path, because keepalived would expand any wildcard characters
    // in the directory's name.
    const files = ['--use-file', CONF, '--pid', pid, '--vrrp_pid', vrrpPid];
    const [command = '', ...args] = argvOf(program, [...flags, ...files]);
    this.#child = spawn(command, args, {
      cwd: directory,
      env: { ...process.env, ...program.env, TMPDIR: directory },
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    this.#exited = new Promise<string>((resolve) => {
      this.#child.once('error', ({ message }) => resolve(`could not be started: ${message}`));
      this.#child.once('exit', (code, signal) => resolve(`exited with ${signal ?? code}`));
    }).then((failure) => void (this.#failure = failure));
  }

  /** Describes how keepalived exited. Undefined while it is running. */
  get failure(): string | undefined {
    return this.#failure;
  }

  get canReload(): boolean {
    return performance.now() - this.#startedAt > STARTUP_MS;
  }

  /**
   * Writes keepalived's configuration, and reloads keepalived if the file has changed. A VRRP
   * master keeps the virtual IP through the reload.
   */
  configure(node: NodeSettings): void {
    if (this.#write(CONF, keepalivedConf(node, this.#directory))) this.#child.kill('SIGHUP');
  }

  setHealthy(isHealthy: boolean): void {
    this.#write(TRACK_FILES.down, isHealthy ? '0\n' : '1\n');
  }

  /** Lowers this node's VRRP priority by `penalty`. */
  setPenalty(penalty: number): void {
    this.#write(TRACK_FILES.penalty, `${penalty}\n`);
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    const late = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS);
    await this.#exited;
    clearTimeout(late);
  }

  /**
   * Writes a file atomically. Otherwise keepalived could read a file that it monitors
   * (`track_file`) while the file is still empty, and take the value to be 0.
   * @returns whether the file changed
   */
  #write(name: string, content: string): boolean {
    if (this.#written.get(name) === content) return false;
    const path = join(this.#directory, name);
    writeFileSync(`${path}.next`, content, { mode: 0o600 });
    renameSync(`${path}.next`, path);
    this.#written.set(name, content);
    return true;
  }
}
