import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { TlsPeer } from '../../common/mysql-client/connections/encryption.ts';
import type { Load, Moment, DashboardEvent, Verdict } from '../protocol.ts';

/**
 * The connection details of a shard, which the history checker needs to read the test rows from its
 * primary.
 */
export interface ShardAccess {
  readonly operatorPort: number;
  /** Each member's port for sessions with the operator's privileges, by member name. */
  readonly sqlPorts: Readonly<Record<string, number>>;
  readonly sqlPassword: string;
  readonly sqlTls?: TlsPeer | undefined;
}

/** The startup data of the test load's worker threads. The inherited fields refer to shard 0. */
export interface LoadData extends ShardAccess {
  /** Path of the worker that generates the load. */
  readonly program: string;
  /** The base URL of each nginx. */
  readonly urls: readonly string[];
  /** The test clients' bearer token. It never appears in events or history files. */
  readonly token: string;
  /**
   * The multiplier for the test clients' pauses between requests. It lightens the load on
   * Kubernetes, where the CPUs have more other work.
   */
  readonly patience: number;
  /** The directory in which histories with violations are saved. */
  readonly directory: string;
}

/** Registers an additional shard (1 or higher) with the checker. */
export interface ShardOrder {
  readonly kind: 'shard';
  readonly shard: number;
  readonly access: ShardAccess;
}

/** A command for the worker thread that runs the test clients. */
export type LoadCommand =
  | ShardOrder
  /** Sets the load. With `isFresh`, new clients start immediately even if the load is unchanged. */
  | { readonly kind: 'load'; readonly load: Load; readonly isFresh?: boolean }
  | { readonly kind: 'edge broken'; readonly fault: EdgeFault };

/** A message from the load thread. `at` is in Unix milliseconds. */
export type LoadReport =
  | { readonly kind: 'traffic'; readonly at: number; readonly moments: readonly Moment[] }
  /**
   * The history checker's result. `isIdle` means that the test clients have stopped and all their
   * rows are deleted.
   */
  | { readonly kind: 'verdict'; readonly verdict: Verdict; readonly isIdle: boolean }
  /** The API's access control has refused a request, with this HTTP status. */
  | { readonly kind: 'refused'; readonly status: number }
  /** A violation or a failed request. A failed request never displaces a violation. */
  | { readonly kind: 'violation' | 'failure'; readonly text: string };

/** An nginx that was killed or frozen. */
export interface EdgeFault {
  /** When the fault started, on the {@link sharedNow} clock. */
  readonly fromMs: number;
  /**
   * When the fault ended, because the killed nginx exited or the frozen nginx resumed. An ongoing
   * fault is first reported with Infinity, and later reported again with its end time.
   */
  readonly untilMs: number;
  /** The client ports connected to the nginx at the time of the fault, or null if unavailable. */
  readonly ports: ReadonlySet<number> | null;
  /** The addresses that reach only this nginx. Used when `ports` is unavailable. */
  readonly addresses?: ReadonlySet<string>;
  /** When the addresses moved to another nginx. Defaults to `untilMs`. */
  readonly movedMs?: number;
}

/**
 * The time allowed for the virtual IP to leave a failed nginx: one second, plus slack for a busy
 * machine.
 */
const TAKEOVER_MS = 2000;

/**
 * Describes a fault of an nginx behind a virtual IP. Clients cannot tell which nginx served a
 * request, so failures are matched to the fault by time. A failed request matches only if it
 * started before the virtual IP was due to move ({@link TAKEOVER_MS}).
 * @param url the URL of the virtual IP
 * @param struckMs the latest time at which the fault can have taken effect
 */
export const behindVirtualIp = (url: string, fromMs: number, struckMs = fromMs): EdgeFault => ({
  fromMs,
  untilMs: struckMs + TAKEOVER_MS,
  ports: null,
  addresses: new Set([url]),
});

const refusalOf = (status: number): string =>
  status === 429
    ? "The test clients exceed the API's rate limit (429). Raise api.rateLimit.perSecond, then choose a load."
    : `The API rejects the built-in token of the test clients (${status}). Restart the web processes and the dashboard.`;

/** Runs the test clients and their checker in worker threads while the dashboard has viewers. */
export class TestLoad {
  readonly #data: LoadData;
  readonly #tell: (news: DashboardEvent) => void;
  readonly #shards: ShardOrder[] = [];
  #thread: Worker | undefined;
  #load: Load;
  /** Why the test clients were turned off automatically. Cleared when the user selects a load. */
  #refusal: string | undefined;
  /** The last nginx that held the virtual IP. */
  #holder: string | null = null;
  #isWanted = false;
  readonly #problems: { violation?: string; failure?: string } = {};

  /** @param load the load until the user selects another */
  constructor(data: LoadData, load: Load, tell: (news: DashboardEvent) => void) {
    this.#load = load;
    this.#data = data;
    this.#tell = tell;
  }

  news(): DashboardEvent {
    const refusal = this.#refusal;
    return {
      kind: 'load',
      at: Date.now(),
      load: this.#load,
      ...(refusal !== undefined && { refusal }),
    };
  }

  choose(load: Load): void {
    this.#load = load;
    this.#refusal = undefined;
    if (this.#isWanted) this.begin();
  }

  /** Runs the selected load. No thread starts until there is one. */
  begin(): void {
    this.#isWanted = true;
    if (this.#load !== 'off') this.#thread ??= this.#start();
    this.#post({ kind: 'load', load: this.#load });
  }

  /** Stops the clients immediately. The threads exit once all test rows are deleted. */
  end(): void {
    this.#isWanted = false;
    this.#post({ kind: 'load', load: 'off' });
  }

  /**
   * Stops the clients, and waits for the threads to exit.
   * @param signal terminates the threads immediately, even if test rows remain
   */
  async close(signal: AbortSignal): Promise<void> {
    const thread = this.#thread;
    if (thread === undefined) return;
    this.end();
    const stop = (): void => void thread.terminate();
    signal.addEventListener('abort', stop);
    if (signal.aborted) stop();
    await once(thread, 'exit');
  }

  /**
   * Starts new test clients when the virtual IP moves to another nginx. The old clients hang on a
   * frozen nginx until they time out, so the dashboard would otherwise show no traffic after the
   * move.
   */
  followHolder(holder: string | null): void {
    if (holder === null) return;
    const hasMoved = this.#holder !== null && holder !== this.#holder;
    this.#holder = holder;
    if (hasMoved && this.#isWanted) this.#post({ kind: 'load', load: this.#load, isFresh: true });
  }

  /**
   * Gives the history checker access to a shard, so that the checker can verify the test writes on
   * that shard.
   */
  addShard(shard: number, access: ShardAccess): void {
    const command = { kind: 'shard', shard, access } as const;
    this.#shards.push(command);
    this.#post(command);
  }

  edgeBroken(fault: EdgeFault): void {
    this.#post({ kind: 'edge broken', fault });
  }

  #post(command: LoadCommand): void {
    this.#thread?.postMessage(command, []);
  }

  #take(report: LoadReport): void {
    switch (report.kind) {
      case 'traffic':
        return this.#tell(report);
      case 'verdict': {
        const problem = this.#problems.violation ?? this.#problems.failure;
        return this.#tell({ kind: 'verdict', at: Date.now(), verdict: report.verdict, problem });
      }
      case 'refused':
        if (this.#load === 'off') return;
        this.choose('off');
        this.#refusal = refusalOf(report.status);
        return this.#tell(this.news());
      case 'violation':
      case 'failure':
        this.#problems[report.kind] = report.text;
    }
  }

  #start(): Worker {
    const thread = new Worker(this.#data.program, { workerData: this.#data });
    for (const command of this.#shards) thread.postMessage(command, []);
    thread.on('message', (report: LoadReport) => {
      if (this.#isWanted) this.#take(report);
      else if (report.kind === 'verdict' && report.isIdle) void thread.terminate();
    });
    thread.on('error', ({ message }) => {
      this.#problems.failure = `They have failed, and were restarted: ${message}`;
    });
    thread.on('exit', () => {
      this.#thread = undefined;
      if (this.#isWanted) this.begin();
    });
    return thread;
  }
}
