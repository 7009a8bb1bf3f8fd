import type { MemberAddress } from '../../common/mysql/members.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { lastPrimary } from '../decide/roles.ts';
import { pollMember, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import { coldAmong, warmthOf, type CachedPages } from './compare.ts';
import { readCachedPages, readPoolStatus } from './read.ts';

/** A member that has restarted or is reloading is polled at each tick. */
const TICK_MS = 500;
const POLL_MS = 5000;
/** Counting reads the whole data dictionary. The next count waits this many times as long as it took. */
const PAUSE_FACTOR = 500;
const LONGEST_PAUSE_MS = 60_000;

/** How well a replica's buffer pool is prepared for a promotion. */
export interface Warmth {
  /** The share of the primary's cached pages that the replica has too, from 0 to 1; null if unknown. */
  readonly warmth: number | null;
  /** The progress of a reload after a restart, in percent, while planned changes wait for it. */
  readonly reloadedPercent: number | null;
}

interface Options extends Access {
  /** How long after its start a member reports a reload. */
  readonly warmUpSeconds: number;
  /** Counting uses temporary tables, which can crash mysqld on a full disk. */
  readonly hasSpace: (member: string) => boolean;
  readonly signal: AbortSignal;
}

/** What one session has read. A restart ends the session, and empties the buffer pool. */
interface Readings {
  readonly session: AdminSession;
  reloadedPercent: number | null;
  pollAt: number;
  countAt: number;
  pages?: CachedPages | undefined;
  version?: string;
}

/** Compares the members' buffer pools. It decides only between equally safe candidates. */
export class WarmthMonitor {
  readonly #members: () => readonly MemberObservation[];
  readonly #readings = new Map<string, Readings>();
  /** The progress that is assumed until a restarted member has been polled. */
  #unknownPercent: 0 | null = null;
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
    const [own, model] = [this.#readings.get(name), this.#readings.get(primary)?.pages];
    if (name === primary || own === undefined) return { warmth: null, reloadedPercent: null };
    if (!own.session.alive) return { warmth: null, reloadedPercent: this.#unknownPercent };
    const warmth = own.pages && model && warmthOf(own.pages, model);
    return {
      warmth: warmth === undefined ? null : Math.round(100 * warmth) / 100,
      reloadedPercent: own.reloadedPercent,
    };
  }

  /** Polls the members until the signal is aborted. */
  start(members: readonly MemberAddress[], options: Options): void {
    this.#unknownPercent = options.warmUpSeconds > 0 ? 0 : null;
    for (const member of members) {
      const { name } = member;
      void pollMember(options, member, {
        signal: options.signal,
        poll: (session) => this.#poll(name, session, options).then(() => TICK_MS),
        failed: () => {
          // An error of this poll alone must not hold up planned changes.
          if (responding(this.#members()).some((one) => one.name === name))
            this.#readings.delete(name);
        },
      });
    }
  }

  async #poll(name: string, session: AdminSession, options: Options): Promise<void> {
    const { clock, warmUpSeconds, hasSpace } = options;
    const last = this.#readings.get(name);
    const readings: Readings =
      last?.session === session ? last : { session, reloadedPercent: null, pollAt: 0, countAt: 0 };
    if (clock.now() < readings.pollAt) return;
    const { uptimeSeconds, reloadedPercent, version } = await readPoolStatus(session);
    readings.reloadedPercent = uptimeSeconds < warmUpSeconds ? reloadedPercent : null;
    const beganAt = clock.now();
    readings.pollAt = beganAt + (readings.reloadedPercent === null ? POLL_MS : 0);
    this.#readings.set(name, readings);
    if (version === readings.version || beganAt < readings.countAt || !hasSpace(name)) return;
    readings.pages = await readCachedPages(session).catch(() => undefined);
    readings.version = version;
    readings.countAt = beganAt + Math.min(PAUSE_FACTOR * (clock.now() - beganAt), LONGEST_PAUSE_MS);
    this.#compare();
  }

  /** The result lasts while the primary is down, and so guides the election. */
  #compare(): void {
    const primary = lastPrimary(this.#members())?.name ?? '';
    const model = this.#readings.get(primary)?.pages;
    const replicas = [...this.#readings].flatMap(([name, { pages, session }]) =>
      name !== primary && session.alive && pages !== undefined ? [[name, pages] as const] : [],
    );
    if (model !== undefined) this.#cold = coldAmong(new Map(replicas), model);
  }
}
