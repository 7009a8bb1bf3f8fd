import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ReaderView } from '../../common/config/reader-api.ts';
import { READER_USER } from '../../common/names.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import type { Cluster, Comparison } from './cluster.ts';
import { passwordOf, type ReaderConfig } from './config.ts';
import { decide, isBehind, type Decision, type Observation } from './decide.ts';
import type { ReaderEventCode } from './events.ts';
import { readReplication, readTransactions, reconnect, startReplication } from './replication.ts';
import type { Server } from './server.ts';
import { outdatedBy, readVintage, type Vintage } from './vintage.ts';

const POLL_MS = 1000;
/** How often a healthy reader compares its transactions with the primary's. */
const COMPARE_MS = 10_000;
/** A mysqld that responds to nothing for this long is restarted. */
const HUNG_MS = 60_000;

export interface Following {
  readonly config: ReaderConfig;
  readonly cluster: Cluster;
  readonly show: (code: ReaderEventCode, view: ReaderView) => void;
  readonly signal: AbortSignal;
}

function codeOf({ isAcknowledged }: Observation, { kind, reason }: Decision): ReaderEventCode {
  if (kind === 'hold') return isAcknowledged === false ? 'READER_DIVERGED' : 'READER_STARTING';
  return reason === undefined ? 'READER_SERVING' : 'READER_STALE';
}

/** Keeps one run of a reader's mysqld replicating. */
export class Follower {
  readonly #server: Server;
  readonly #options: Following;
  readonly #vintage: Vintage;
  /** The password with which the receiver was last started. */
  #password = '';
  #certificateAt: number;
  #connectedAt = performance.now();
  #comparedAt = -Infinity;
  #comparison: Comparison | undefined;
  #isOpen = false;

  constructor(server: Server, options: Following) {
    this.#server = server;
    this.#options = options;
    this.#certificateAt = statSync(options.config.certificate).mtimeMs;
    this.#vintage = readVintage(memberDirectory(options.config.directory).data);
  }

  /** Whether the primary had all of the reader's transactions when they were last compared. */
  get isAcknowledged(): boolean {
    return this.#comparison?.isAcknowledged === true;
  }

  /**
   * Serves until the reader needs a re-seed.
   * @returns why it needs one
   * @throws Error if mysqld exits or hangs, or the signal's reason
   */
  async run(): Promise<string> {
    const { show, config } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, this.#server.exited]);
    for (let respondedAt = performance.now(); ;) {
      try {
        const seen = await this.#observe();
        const decision = decide(seen);
        if (decision.kind === 'reseed') return decision.reason;
        await this.#act(decision);
        const { reason: problem } = decision;
        const { lagSeconds } = seen;
        show(codeOf(seen, decision), {
          isServing: this.#isOpen,
          lagSeconds,
          ...(isBehind(lagSeconds, config.settings.delaySeconds) && { isBehind: true }),
          ...(problem && { problem }),
        });
        respondedAt = performance.now();
      } catch (cause) {
        signal.throwIfAborted();
        if (performance.now() - respondedAt > HUNG_MS) throw new Error('mysqld hung', { cause });
        const problem = `does not respond: ${(cause as Error).message}`;
        show('READER_DOWN', { isServing: false, lagSeconds: null, problem });
      }
      await sleep(POLL_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
    }
  }

  async #observe(): Promise<Observation> {
    const { cluster, config } = this.#options;
    const state = await readReplication(this.#server);
    const now = performance.now();
    if (state.isReceiving) this.#connectedAt = now;
    const isHealthy = state.isReceiving && state.isApplying && this.isAcknowledged;
    if (!isHealthy || now - this.#comparedAt > COMPARE_MS) {
      this.#comparison = await cluster.compare(await readTransactions(this.#server));
      this.#comparedAt = now;
    }
    return {
      ...state,
      isAcknowledged: this.#comparison?.isAcknowledged,
      outdated: this.#comparison && outdatedBy(this.#vintage, this.#comparison.vintage),
      isStarted: this.#isOpen,
      disconnectedMs: now - this.#connectedAt,
      hasOldPassword: this.#password !== passwordOf(config, READER_USER),
    };
  }

  async #act({ kind }: Decision): Promise<void> {
    const { config } = this.#options;
    const { query } = this.#server;
    const password = passwordOf(config, READER_USER);
    if (kind === 'hold' && this.#isOpen) {
      await query('SET GLOBAL offline_mode = ON');
      await query('STOP REPLICA');
    } else if (kind === 'start') {
      await startReplication(this.#server, config, password);
      await query('SET GLOBAL offline_mode = OFF');
    } else if (kind === 'reconnect') await reconnect(this.#server, password);
    if (kind === 'start' || kind === 'reconnect') this.#password = password;
    this.#isOpen = kind !== 'hold';
    const { mtimeMs } = statSync(config.certificate);
    if (mtimeMs === this.#certificateAt) return;
    this.#certificateAt = mtimeMs;
    await query('ALTER INSTANCE RELOAD TLS');
  }
}
