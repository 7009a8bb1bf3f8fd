import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../common/async/wait.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import type { Program } from '../../../common/system/run.ts';
import type { FetchOptions } from '../../../platform/local/programs/fetch.ts';
import { findPrograms, findWrk } from '../../../platform/local/programs/programs.ts';
import { type Guardian, ServerProcess, startGuardian } from '../../harness/process.ts';

const START_MS = 30_000;

const fetchOptions = (signal: AbortSignal, say: (text: string) => void): FetchOptions => ({
  cacheDir: CACHE_DIR,
  report: ({ text }) => say(text),
  signal,
});

interface Found {
  readonly nginx: Program;
  readonly wrk: Program;
}

/**
 * Programs, directories, and everything that was started for a measurement. All of it ends with {@link
 * TestBed.end}, and also if this process is killed.
 */
export class TestBed implements Found {
  readonly nginx: Program;
  readonly wrk: Program;
  readonly signal: AbortSignal;
  /** Tells the user what is being done. */
  readonly say: (text: string) => void;
  /** Whether its stacks run under production conditions. */
  readonly production: boolean;
  /** Set when those conditions no longer hold. */
  invalidBecause: string | undefined;
  readonly #guardian: Guardian = startGuardian('bench');
  readonly #servers = new AsyncDisposableStack();
  /** Without it this process would end while it waits for a server. */
  readonly #alive = setInterval(() => undefined, 60_000);
  readonly #parts = new Map<string, Promise<unknown>>();

  private constructor(
    { nginx, wrk }: Found,
    signal: AbortSignal,
    say: (text: string) => void,
    production: boolean,
  ) {
    this.production = production;
    this.nginx = nginx;
    this.wrk = wrk;
    this.signal = signal;
    this.say = say;
  }

  /** Finds the programs, or fetches them. @throws Problem that says what to install */
  static async create(
    signal: AbortSignal,
    say: (text: string) => void,
    production: boolean,
  ): Promise<TestBed> {
    const fetching = fetchOptions(signal, say);
    const { nginx } = await findPrograms(fetching);
    const wrk = await findWrk(fetching);
    if (wrk === undefined)
      throw new Problem(
        'The load generator wrk is not on PATH. Install it, for example with brew install wrk.',
      );
    return new TestBed({ nginx, wrk }, signal, say, production);
  }

  /** Finds or fetches a program that only some cases need. */
  find<T>(finder: (options: FetchOptions) => Promise<T>): Promise<T> {
    return finder(fetchOptions(this.signal, this.say));
  }

  /** Servers that several cases use. They are started when they are first needed. */
  part<T>(name: string, make: () => Promise<T>): Promise<T> {
    const part = (this.#parts.get(name) as Promise<T> | undefined) ?? make();
    this.#parts.set(name, part);
    return part;
  }

  /** A temporary directory. */
  readonly directory = (name: string): string => {
    const directory = join(this.#guardian.directory, name);
    mkdirSync(directory, { recursive: true });
    return directory;
  };

  /**
   * Starts a server, and waits until it responds.
   * @param probe a URL, or a function that rejects until then
   * @returns its pid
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

  /** Stops a server at the end, before those that were added earlier. */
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
