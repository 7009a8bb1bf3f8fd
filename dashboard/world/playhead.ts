import type { DashboardEvent } from '../protocol.ts';

/** The slow-motion factor. A failover takes about 0.2 s, which is too fast to follow. */
export const SLOWED = 30;

/** Live playback lags by this much, so that all events for the displayed time have arrived. */
const BEHIND_MS = 250;
/** The fast-forward factor for catching up with live time after slow motion. */
const HURRY = 10;
/**
 * Slow motion starts at the fault if the operator detected it within `NOTICED_MS`. Otherwise it
 * starts `BEFORE_NOTICE_MS` before the detection.
 */
const NOTICED_MS = 150;
const BEFORE_NOTICE_MS = 25;
/** How far slow motion continues past the last step, and its maximum duration for the viewer. */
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

  /** @param shard the selected shard. Only its failovers are played in slow motion. */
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
   * Advances playback by one frame.
   * @param viewerMs the real time that has elapsed
   * @param now the current time
   * @param onStep called after each step of `viewerMs`, so several times while catching up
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
    // This may rewind, because the operator's event arrives slightly after it occurred.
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
