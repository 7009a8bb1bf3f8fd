import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../common/async/wait.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import type { FetchOptions } from '../../../platform/local/programs/fetch.ts';
import { type Guardian, ServerProcess, startGuardian } from '../../harness/process.ts';
import type { SlowDisk } from './slow-disk.ts';

const START_MS = 30_000;

/**
 * Owns the servers and temporary directories of a benchmark. They are cleaned up by {@link
 * TestBed.end}, and also if this process is killed.
 */
export class TestBed {
  readonly signal: AbortSignal;
  /** Prints a progress message. */
  readonly say: (text: string) => void;
  /**
   * Whether `--production` is set, which adds conditions such as network latency and background
   * connections to each stack.
   */
  readonly production: boolean;
  /**
   * Why the results are invalid. Set if one of the background connections that `--production` adds
   * fails.
   */
  invalidBecause: string | undefined;
  /** Set before any server starts, if a case needs delayed syncs. */
  slowDisk: SlowDisk | undefined;
  /** Set before any server starts, if the compared clusters need another buffer pool size. */
  bufferPoolMiB: number | undefined;
  readonly #guardian: Guardian = startGuardian('bench');
  readonly #servers = new AsyncDisposableStack();
  /** Keeps the event loop alive, so that this process does not exit while it waits for a server. */
  readonly #alive = setInterval(() => undefined, 60_000);
  readonly #parts = new Map<string, Promise<unknown>>();

  constructor(signal: AbortSignal, say: (text: string) => void, production: boolean) {
    this.signal = signal;
    this.say = say;
    this.production = production;
  }

  /** Finds or downloads a program. */
  readonly find = <T>(finder: (options: FetchOptions) => Promise<T>): Promise<T> =>
    finder({ cacheDir: CACHE_DIR, report: ({ text }) => this.say(text), signal: this.signal });

  /** Starts servers on first use, and caches them under `name` so that cases can share them. */
  part<T>(name: string, make: () => Promise<T>): Promise<T> {
    const part = (this.#parts.get(name) as Promise<T> | undefined) ?? make();
    this.#parts.set(name, part);
    return part;
  }

  /** Creates a temporary directory, and returns its path. */
  readonly directory = (name: string): string => {
    const directory = join(this.#guardian.directory, name);
    mkdirSync(directory, { recursive: true });
    return directory;
  };

  /**
   * Starts a server, and waits until it responds.
   * @param probe a URL to poll, or a function that rejects until the server is ready
   * @returns the server's PID
   */
  async start(
    name: string,
    argv: readonly string[],
    env: Readonly<Record<string, string>>,
    probe: string | (() => Promise<void>),
  ): Promise<number> {
    this.signal.throwIfAborted();
    const log = join(this.#guardian.directory, `${name}.log`);
    const server = new ServerProcess(this.#guardian, log);
    server.spawn(argv, env);
    const wait = { what: `A response from ${name}`, timeoutMs: START_MS, signal: this.signal };
    const response = await until(wait, async () => {
      if (!server.running) return 'ended';
      if (typeof probe !== 'string') return await probe().then(() => 'ok');
      const limit = AbortSignal.any([this.signal, AbortSignal.timeout(1000)]);
      return (await fetch(probe, { signal: limit })).ok ? 'ok' : null;
    });
    if (response === 'ended')
      throw new Error(`${name} exited during startup:\n${readFileSync(log, 'utf8').slice(-2000)}`);
    return server.pid;
  }

  /** Registers a server for `end`, which stops servers in reverse order of registration. */
  use<T extends AsyncDisposable>(server: T): T {
    return this.#servers.use(server);
  }

  async end(): Promise<void> {
    await this.#servers
      .disposeAsync()
      .catch((error: unknown) => this.say(`Stopping a server failed: ${String(error)}`));
    await this.#guardian.end();
    clearInterval(this.#alive);
  }
}
