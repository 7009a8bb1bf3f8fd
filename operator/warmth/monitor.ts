import { responding, type MemberObservation } from '../decide/observation.ts';
import { lastPrimary } from '../decide/roles.ts';
import { pollMember, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import type { Platform } from '../ports.ts';
import { coldAmong, warmthOf, type CachedPages } from './compare.ts';
import { readCachedPages, readPoolStatus } from './read.ts';

const POLL_MS = 5000;
const RELOADING_POLL_MS = 1000;
/** Counting reads the whole data dictionary. The next count waits this many times as long as it took. */
const PAUSE_FACTOR = 500;

/** How well a replica's buffer pool is prepared for a promotion. */
export interface Warmth {
  /** The share of the primary's cached pages that the replica has too, from 0 to 1; null if unknown. */
  readonly warmth: number | null;
  /** The progress of a reload after a restart, in percent, while planned changes wait for it. */
  readonly reloadedPercent: number | null;
}

interface Count {
  readonly pages: CachedPages;
  readonly version: string;
  readonly nextAt: number;
}

/** Compares the members' buffer pools. It decides only between equally safe candidates. */
export class WarmthMonitor {
  readonly #members: () => readonly MemberObservation[];
  readonly #counts = new Map<string, Count>();
  readonly #reloaded = new Map<string, number | null>();
  #cold: readonly string[] = [];

  constructor(members: () => readonly MemberObservation[]) {
    this.#members = members;
  }

  /** The replicas that were noticeably colder than another at the last count. */
  get cold(): readonly string[] {
    return this.#cold;
  }

  of(name: string): Warmth {
    const primary = lastPrimary(this.#members())?.name ?? name;
    if (name === primary) return { warmth: null, reloadedPercent: null };
    const [own, model] = [name, primary].map((one) => this.#counts.get(one)?.pages);
    return {
      warmth: own && model ? Math.round(100 * warmthOf(own, model)) / 100 : null,
      reloadedPercent: this.#reloaded.get(name) ?? null,
    };
  }

  /** Polls the members until the signal is aborted. */
  start(access: Access, platform: Platform, warmUpSeconds: number, signal: AbortSignal): void {
    for (const member of platform.members) {
      const { name } = member;
      void pollMember(access, member, {
        signal,
        poll: async (session) => {
          const { uptimeSeconds, reloadedPercent, version } = await readPoolStatus(session);
          this.#reloaded.set(name, uptimeSeconds < warmUpSeconds ? reloadedPercent : null);
          await this.#count(name, session, version, access);
          return reloadedPercent === null ? POLL_MS : RELOADING_POLL_MS;
        },
        failed: () => this.#failed(name, warmUpSeconds > 0),
      });
    }
  }

  async #count(
    name: string,
    session: AdminSession,
    version: string,
    { clock }: Access,
  ): Promise<void> {
    const last = this.#counts.get(name);
    const beganAt = clock.now();
    if (last !== undefined && (last.version === version || beganAt < last.nextAt)) return;
    const pages = await readCachedPages(session);
    const nextAt = beganAt + Math.min(PAUSE_FACTOR * (clock.now() - beganAt), 60_000);
    this.#counts.set(name, { pages, version, nextAt });
    this.#compare();
  }

  /** A member that is down loses its buffer pool. A dead primary's count still guides the election. */
  #failed(name: string, mayWait: boolean): void {
    const members = this.#members();
    const isDown = !responding(members).some((member) => member.name === name);
    this.#reloaded.set(name, isDown && mayWait ? 0 : null);
    if (name !== lastPrimary(members)?.name) this.#counts.delete(name);
  }

  #compare(): void {
    const primary = lastPrimary(this.#members())?.name ?? '';
    const replicas = new Map(this.#counts.entries().map(([name, { pages }]) => [name, pages]));
    const model = replicas.get(primary);
    replicas.delete(primary);
    this.#cold = model === undefined ? [] : coldAmong(replicas, model);
  }
}
