import type { MemberAddress } from '../../common/mysql/members.ts';
import { isBusy } from '../decide/failover/overload.ts';
import type { Load } from '../decide/observation.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import { VOLUME_STATEMENT } from '../mysql/status/disk-space.ts';
import { LOAD_STATEMENT, readLoad } from '../mysql/status/load.ts';
import type { Platform } from '../ports.ts';

/** The minimum interval between samples: CALM_MS normally, SUSPECT_MS while the primary is slow. */
const CALM_MS = 900;
const SUSPECT_MS = 200;
/**
 * The timeout of the query that samples the load. It is long, because reconnecting would not help:
 * an overload delays a new login too.
 */
const TIMEOUT_MS = 10_000;
/**
 * How long a peak in running sessions still counts as the current load. The commits and polls that
 * queued up during the peak need this time to finish.
 */
const PEAK_MS = 2000;
/**
 * The primary counts as waiting for its disk or for an acknowledgment only if every sample in this
 * period shows the wait. One sample is not enough, because a preempted thread also appears to be
 * waiting.
 */
const PERSISTS_MS = 1000;

interface Sample {
  readonly load: Load;
  readonly at: number;
}

interface SamplerOptions extends Access {
  readonly member: MemberAddress;
  readonly platform: Platform;
}

/**
 * Samples a primary's load. Uses a dedicated MySQL session, so that a slow status poll does not
 * delay the samples.
 */
export class LoadSampler {
  readonly name: string;
  /** Whether the latest sample showed a statement that is taking seconds. */
  hasSlowSessions = false;
  readonly #options: SamplerOptions;
  #session: AdminSession | undefined;
  #directory: string | undefined;
  #sessions = 0;
  #silentSince: number | undefined;
  #samples: readonly Sample[] = [];
  #polledAt = -Infinity;
  #isQuerying = false;
  #isCounting = false;
  #stopped = false;

  constructor(options: SamplerOptions) {
    this.#options = options;
    this.name = options.member.name;
  }

  /** A summary of the most recent load samples, regardless of their age. */
  get last(): Sample | undefined {
    const at = this.#samples.at(-1)?.at;
    if (at === undefined) return undefined;
    const latest = this.#samples.filter((one) => one.at > at - PERSISTS_MS);
    return {
      at,
      load: {
        running: Math.max(...this.#samples.map(({ load }) => load.running)),
        awaitsAcknowledgment: latest.every(({ load }) => load.awaitsAcknowledgment),
        diskWaitMs: Math.min(...latest.map(({ load }) => load.diskWaitMs)),
      },
    };
  }

  /** Takes a sample if one is due. */
  poll(isSuspect: boolean): void {
    const now = this.#options.clock.now();
    if (now - this.#polledAt < (isSuspect ? SUSPECT_MS : CALM_MS)) return;
    this.#polledAt = now;
    void (this.#isQuerying ? this.#countThreads(now) : this.#query(now));
  }

  /** Closes the connection permanently. */
  stop(): void {
    this.#stopped = true;
    this.#session?.end();
  }

  async #query(since: number): Promise<void> {
    const { member, clock } = this.#options;
    this.#isQuerying = true;
    this.#silentSince ??= since;
    try {
      if (this.#session?.alive !== true) this.#session = await adminSession(this.#options, member);
      const session = this.#session;
      if (this.#stopped) session.end();
      this.#directory ??= String(
        (await session.query(VOLUME_STATEMENT, TIMEOUT_MS))[0]?.['directory'],
      );
      const rows = await session.query(LOAD_STATEMENT, TIMEOUT_MS);
      this.#silentSince = undefined;
      this.#sessions = Number(rows[0]?.['sessions'] ?? 0);
      this.hasSlowSessions = Number(rows[0]?.['slow'] ?? 0) > 0;
      const load = readLoad(rows);
      // The measured disk wait may include time spent waiting for a CPU. The duration of the
      // sampling query serves as an estimate of the CPU wait, and is subtracted from the disk wait.
      const delayMs = clock.now() - since;
      if (load === undefined) this.#samples = [];
      else this.#record({ ...load, diskWaitMs: load.diskWaitMs - delayMs }, since);
    } catch {
      // Close the session without reporting the error. The status poll (watcher.ts) reports what is
      // wrong with the member.
      this.hasSlowSessions = false;
      this.#session?.end();
    }
    this.#isQuerying = false;
  }

  /**
   * While mysqld does not respond, reads from the operating system how many of its threads are
   * running or waiting for a CPU. The count distinguishes an overloaded mysqld from a frozen one.
   * Both look the same to a client: when hundreds of threads wake at once, mysqld sends nothing
   * until each has had its time slice.
   */
  async #countThreads(since: number): Promise<void> {
    const { runnableThreads } = this.#options.platform;
    const before = this.#samples.at(-1)?.load;
    if (this.#isCounting || !runnableThreads || !before || this.#directory === undefined) return;
    this.#isCounting = true;
    const running = await runnableThreads({
      address: this.#options.member,
      directory: this.#directory,
      sessions: this.#sessions,
      silentMs: since - (this.#silentSince ?? since),
    }).catch(() => 0);
    this.#isCounting = false;
    const load = { running, awaitsAcknowledgment: false, diskWaitMs: 0 };
    if (isBusy(load)) this.#record({ ...load, diskWaitMs: before.diskWaitMs }, since);
  }

  #record(load: Load, since: number): void {
    const recent = this.#samples.filter(({ at }) => at > since - PEAK_MS);
    this.#samples = [...recent, { load, at: this.#options.clock.now() }];
  }
}
