import type { News } from '../protocol.ts';

/** A failover takes 0.2 s, which nobody can watch: it is shown so many times slower. */
export const SLOWED = 30;

/** The dashboard shows what was so many milliseconds ago: by then everything about it has arrived. */
const BEHIND_MS = 250;
/** After slow motion the dashboard hurries back to the present, so many times faster. */
const HURRY = 10;
/**
 * Slow motion begins with the fault, if the operator noticed it within the first time; else it
 * begins the second time before that. Milliseconds.
 */
const NOTICED_MS = 150;
const BEFORE_NOTICE_MS = 25;
/** How long the last step is shown, and the longest time that somebody wants to watch; ms. */
const AFTERMATH_MS = 40;
const PATIENCE_MS = 12_000;

/** Shown at once, whatever moment the picture is at. */
const LIVE: ReadonlySet<News['kind']> = new Set(['hello', 'beat', 'load', 'verdict']);

/**
 * The moment that the picture shows. News wait until it gets there; in slow motion it moves slower
 * than the clock. Times are milliseconds since 1970, by the clock of the news' sender.
 */
export class Playhead {
  readonly #apply: (news: News) => void;
  #waiting: News[] = [];
  #at = 0;
  #lastFaultAt = -Infinity;
  #slow: { watchedMs: number; endsAt: number } | undefined;

  /** @param apply called with each piece of news when its moment has come */
  constructor(apply: (news: News) => void) {
    this.#apply = apply;
  }

  get at(): number {
    return this.#at;
  }

  get isSlow(): boolean {
    return this.#slow !== undefined;
  }

  /** @param shard the one that the picture shows. Only its failovers are slowed. */
  add(news: News, shard = 0): void {
    if (news.kind === 'hello') {
      this.#waiting = [];
      this.#slow = undefined;
    }
    if (LIVE.has(news.kind)) return this.#apply(news);
    // Who presses a button sees at once what it does.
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

  /** Gives up slow motion. */
  toLive(): void {
    this.#slow = undefined;
  }

  /**
   * Time passes for the viewer.
   * @param viewerMs how much
   * @param now what the time is
   * @param onStep called after each step of that length: several while it hurries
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
    // After a long sleep, as of a dashboard in the background, nobody wants to see it all.
    if (this.#slow === undefined && live - this.#at > PATIENCE_MS + BEHIND_MS) this.#goTo(live);
  }

  #slowDown(noticedAt: number): void {
    const isKnown = noticedAt - this.#lastFaultAt < NOTICED_MS;
    const from = isKnown ? this.#lastFaultAt : noticedAt - BEFORE_NOTICE_MS;
    this.#slow = { watchedMs: 0, endsAt: Infinity };
    // Maybe back: the operator's word came a moment later than what it tells of.
    if (from > this.#at) this.#goTo(from);
    else this.#at = from;
  }

  #creep(slow: { watchedMs: number; endsAt: number }, viewerMs: number): void {
    slow.watchedMs += viewerMs;
    this.#goTo(this.#at + viewerMs / SLOWED);
    if (this.#at > slow.endsAt || slow.watchedMs > PATIENCE_MS) this.#slow = undefined;
  }

  #goTo(at: number): void {
    this.#at = at;
    for (let [next] = this.#waiting; next !== undefined && next.at <= at; [next] = this.#waiting) {
      this.#waiting.shift();
      this.#apply(next);
    }
  }
}
