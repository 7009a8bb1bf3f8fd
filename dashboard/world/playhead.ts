import type { DashboardEvent } from '../protocol.ts';

/** The slow-motion factor. A failover takes about 0.2 s, which is too fast to follow. */
export const SLOWED = 30;

/** Live playback lags by this much, so that all events for the displayed time have arrived. */
const BEHIND_MS = 250;
/** The fast-forward factor for catching up with live time after slow motion. */
const HURRY = 10;
/**
 * Slow motion starts at the time of the fault if the operator detected the fault within
 * `NOTICED_MS`. Otherwise, slow motion starts `BEFORE_NOTICE_MS` before the detection.
 */
const NOTICED_MS = 150;
const BEFORE_NOTICE_MS = 25;
/**
 * Slow motion continues for `AFTERMATH_MS` of event time after the last failover step, and lasts at
 * most `MAX_SLOW_MOTION_MS` of real time.
 */
const AFTERMATH_MS = 40;
const MAX_SLOW_MOTION_MS = 12_000;

/** The event kinds that are applied immediately, regardless of the playback position. */
const LIVE: ReadonlySet<DashboardEvent['kind']> = new Set(['hello', 'beat', 'load', 'verdict']);

/**
 * The dashboard's playback position. Events are buffered until playback reaches their time, which
 * takes longer in slow motion. Times are Unix milliseconds by the sender's clock.
 */
export class Playhead {
  readonly #apply: (news: DashboardEvent) => void;
  #waiting: DashboardEvent[] = [];
  #at = 0;
  #lastFaultAt = -Infinity;
  #slow: { watchedMs: number; endsAt: number } | undefined;

  /** @param apply called with each event when playback reaches its time */
  constructor(apply: (news: DashboardEvent) => void) {
    this.#apply = apply;
  }

  get at(): number {
    return this.#at;
  }

  get isSlow(): boolean {
    return this.#slow !== undefined;
  }

  /**
   * Buffers a dashboard event for playback. Some kinds of events are applied immediately instead.
   * @param shard the selected shard. Only that shard's failovers are played in slow motion.
   */
  add(news: DashboardEvent, shard = 0): void {
    if (news.kind === 'hello') {
      this.#waiting = [];
      this.#slow = undefined;
    }
    if (LIVE.has(news.kind)) return this.#apply(news);
    // Apply faults immediately, so that a button click has a visible effect.
    if (news.kind === 'fault') {
      this.#slow = undefined;
      this.#lastFaultAt = news.at;
      this.#goTo(Math.max(this.#at, news.at));
      return this.#apply(news);
    }
    this.#waiting.push(news);
    this.#waiting.sort((a, b) => a.at - b.at);
    if (news.kind !== 'step' || (news.shard ?? 0) !== shard) return;
    if (news.step === 'notice') this.#slowDown(news.at);
    if (news.step !== 'release' || this.#slow === undefined) return;
    this.#slow.endsAt = news.at + AFTERMATH_MS;
  }

  /** Exits slow motion. */
  toLive(): void {
    this.#slow = undefined;
  }

  /**
   * Advances playback by one animation frame. If playback is behind the live events, it takes
   * several steps in this frame to catch up.
   * @param viewerMs the real time since the last frame, which is the length of one step
   * @param now the current time
   * @param onStep called after each step
   */
  advance(viewerMs: number, now: number, onStep: () => void): void {
    const live = now - BEHIND_MS;
    if (this.#at === 0) this.#at = live - viewerMs;
    for (let steps = 0; steps < HURRY && (steps === 0 || this.#at + viewerMs <= live); steps += 1) {
      const next = Math.max(this.#at, Math.min(this.#at + viewerMs, live));
      if (this.#slow === undefined) this.#goTo(next);
      else this.#creep(this.#slow, viewerMs);
      onStep();
      if (this.#slow !== undefined) return;
    }
    // After a long pause, as in a background tab, skip ahead instead of replaying everything.
    if (this.#slow === undefined && live - this.#at > MAX_SLOW_MOTION_MS + BEHIND_MS)
      this.#goTo(live);
  }

  #slowDown(noticedAt: number): void {
    const isKnown = noticedAt - this.#lastFaultAt < NOTICED_MS;
    const from = isKnown ? this.#lastFaultAt : noticedAt - BEFORE_NOTICE_MS;
    this.#slow = { watchedMs: 0, endsAt: Infinity };
    // Slow motion starts at `from`. Playback may already have passed that time, because the
    // operator's report of a failure arrives with a short delay. In that case, jump backward.
    if (from > this.#at) this.#goTo(from);
    else this.#at = from;
  }

  #creep(slow: { watchedMs: number; endsAt: number }, viewerMs: number): void {
    slow.watchedMs += viewerMs;
    this.#goTo(this.#at + viewerMs / SLOWED);
    if (this.#at > slow.endsAt || slow.watchedMs > MAX_SLOW_MOTION_MS) this.#slow = undefined;
  }

  #goTo(at: number): void {
    this.#at = at;
    for (let [next] = this.#waiting; next !== undefined && next.at <= at; [next] = this.#waiting) {
      this.#waiting.shift();
      this.#apply(next);
    }
  }
}
