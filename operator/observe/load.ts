import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Load } from '../decide/observation.ts';
import { isBusy } from '../decide/overload.ts';
import { VOLUME_STATEMENT } from '../mysql/disk-space.ts';
import { LOAD_STATEMENT, readLoad } from '../mysql/load.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import type { Platform } from '../ports.ts';

/** The minimum interval between samples: CALM_MS normally, SUSPECT_MS while the primary is slow. */
const CALM_MS = 900;
const SUSPECT_MS = 200;
/** The sample's timeout is long, because a new login would be delayed by the same overload. */
const TIMEOUT_MS = 10_000;
/**
 * How long a peak in running sessions still counts as the current load, because the commits and
 * polls that queued up need time to finish.
 */
const PEAK_MS = 2000;
/**
 * A wait for the disk or an acknowledgment counts only if all samples of this period show it,
 * because a preempted thread also seems to wait.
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

/** Samples a primary's load in a session of its own, which a slow status poll does not delay. */
export class LoadSampler {
  readonly name: string;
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

  /** A summary of the last samples, however old. */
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
      const load = readLoad(rows);
      // Subtract this query's duration from the disk wait, because a file operation may have waited
      // just as long for a CPU.
      const delayMs = clock.now() - since;
      if (load === undefined) this.#samples = [];
      else this.#record({ ...load, diskWaitMs: load.diskWaitMs - delayMs }, since);
    } catch {
      // Only close the session. The status poll (watcher.ts) reports what is wrong with the member.
      this.#session?.end();
    }
    this.#isQuerying = false;
  }

  /**
   * Gets the number of runnable threads from the platform while mysqld does not respond. When
   * hundreds of threads wake at once, mysqld sends nothing until each has had its time slice, and
   * only the kernel can distinguish that from a freeze.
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
