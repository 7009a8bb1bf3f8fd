import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { TlsPeer } from '../../mysql-client/encryption.ts';
import type { Load, Moment, News, Verdict } from '../protocol.ts';

/** How the checker reaches the primary of a shard. */
export interface ShardAccess {
  readonly operatorPort: number;
  /** Port of each member for sessions with the rights of the operator, by name. */
  readonly sqlPorts: Readonly<Record<string, number>>;
  readonly sqlPassword: string;
  readonly sqlTls?: TlsPeer | undefined;
}

/** What the threads of the dashboard's load are told once. It has the access to shard 0. */
export interface LoadData extends ShardAccess {
  /** Path of the worker that generates the load. */
  readonly program: string;
  /** Scheme, host and port of each edge. */
  readonly urls: readonly string[];
  /** The bearer token of the clients. It is in no news and no history. */
  readonly token: string;
  /** Clients pause so many times longer: on a cluster, the same cores carry more. */
  readonly patience: number;
  /** A history that shows something wrong is kept there. */
  readonly directory: string;
}

/** Tells the checker of a shard from 1. */
export interface ShardOrder {
  readonly kind: 'shard';
  readonly shard: number;
  readonly access: ShardAccess;
}

/** To the load. */
export type LoadOrder =
  | ShardOrder
  /** `isFresh`: new clients begin at once, even if the load is the same. */
  | { readonly kind: 'load'; readonly load: Load; readonly isFresh?: boolean }
  | { readonly kind: 'edge broken'; readonly fault: EdgeFault };

/** From the load. `at` is in milliseconds since 1970. */
export type LoadReport =
  | { readonly kind: 'traffic'; readonly at: number; readonly moments: readonly Moment[] }
  /** `isIdle`: nothing is asked any more, and no row of it is left. */
  | { readonly kind: 'verdict'; readonly verdict: Verdict; readonly isIdle: boolean }
  /** The API's access control has refused a request, with this HTTP status. */
  | { readonly kind: 'refused'; readonly status: number }
  /** Something that must not be. */
  | { readonly kind: 'wrong'; readonly text: string; readonly more: string };

/** An nginx that was killed or frozen. */
export interface EdgeFault {
  /** When, by the clock of all threads ({@link sharedNow}). */
  readonly fromMs: number;
  /** When it was gone, or went on. Infinity: not yet; the same fault is told again then. */
  readonly untilMs: number;
  /** Client ports of its connections when it was broken; null: the system does not tell. */
  readonly ports: ReadonlySet<number> | null;
  /** Where ports do not tell: the address that leads to this nginx alone. */
  readonly addresses?: ReadonlySet<string>;
}

/** The virtual IP leaves a broken nginx within a second. The rest is slack for a busy machine. */
const TAKEOVER_MS = 2000;

/**
 * Behind a virtual IP, clients cannot tell which nginx has their connection. Requests count as lost
 * with the broken one only if they began before the address had to move.
 * @param url of the virtual IP
 * @param struckMs when the fault took effect, at the latest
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

/** The dashboard's clients with their checker, in threads that exist only while somebody looks. */
export class Proof {
  readonly #data: LoadData;
  readonly #onReport: (report: LoadReport) => void;
  readonly #shards: ShardOrder[] = [];
  #thread: Worker | undefined;
  #load: Load = 'gentle';
  /** Why the clients were turned off; undefined: they were not, or a load was chosen since. */
  #refusal: string | undefined;
  /** The last nginx that held the virtual IP. */
  #holder: string | null = null;
  #isWanted = false;

  constructor(data: LoadData, onReport: (report: LoadReport) => void) {
    this.#data = data;
    this.#onReport = onReport;
  }

  news(): News {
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
    if (this.#isWanted) this.#order({ kind: 'load', load });
  }

  begin(): void {
    this.#isWanted = true;
    this.#thread ??= this.#start();
    this.#order({ kind: 'load', load: this.#load });
  }

  /** Its clients stop at once. Its threads end when the last of its rows is deleted. */
  end(): void {
    this.#isWanted = false;
    this.#order({ kind: 'load', load: 'off' });
  }

  /** Ends them, and waits for that. @param signal ends them at once, whatever they leave behind */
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
   * Starts new clients when the virtual IP has moved. Every client of a frozen nginx waits for its
   * timeout, so without them the dashboard would show no traffic through the new holder.
   */
  followHolder(holder: string | null): void {
    if (holder === null) return;
    const hasMoved = this.#holder !== null && holder !== this.#holder;
    this.#holder = holder;
    if (hasMoved && this.#isWanted) this.#order({ kind: 'load', load: this.#load, isFresh: true });
  }

  /** A round with rows on a shard is not verified before the shard was added here. */
  addShard(shard: number, access: ShardAccess): void {
    const order = { kind: 'shard', shard, access } as const;
    this.#shards.push(order);
    this.#order(order);
  }

  edgeBroken(fault: EdgeFault): void {
    this.#order({ kind: 'edge broken', fault });
  }

  #order(order: LoadOrder): void {
    this.#thread?.postMessage(order, []);
  }

  #start(): Worker {
    const thread = new Worker(this.#data.program, { workerData: this.#data });
    for (const order of this.#shards) thread.postMessage(order, []);
    thread.on('message', (report: LoadReport) => {
      if (report.kind === 'refused') {
        if (this.#load === 'off') return;
        this.choose('off');
        this.#refusal = refusalOf(report.status);
      }
      if (this.#isWanted) this.#onReport(report);
      else if (report.kind === 'verdict' && report.isIdle) void thread.terminate();
    });
    thread.on('error', ({ message }) => {
      const text = `The dashboard's test clients failed: ${message}`;
      this.#onReport({ kind: 'wrong', text, more: 'They are being restarted.' });
    });
    thread.on('exit', () => {
      this.#thread = undefined;
      if (this.#isWanted) this.begin();
    });
    return thread;
  }
}
