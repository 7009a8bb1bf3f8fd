import type { Repair, StandbyStep } from '../../decide/decision.ts';
import { commitNothing } from '../../mysql/epoch-row.ts';
import { runStep } from '../../site/act.ts';
import { controlOf, forTask, type Context, type Rejoining } from '../context.ts';
import { detach, stopWrites } from '../demote.ts';
import { adoptClone } from './adopt-clone.ts';
import { declareGtids, giveUpForGap, holdIfNeeded, releaseHold } from './hold.ts';
import { rejoin } from './rejoin.ts';
import { purgeRelayLog, reroute } from './reroute.ts';
import { MustWaitError, type MemberTask } from './reseed.ts';
import { killIfHung } from './rewind.ts';

/** Backoff after the first failure, ms. It doubles with each failure, up to the maximum. */
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 60_000;
/**
 * Long pauses differ between members. Two repairs that each wait for the other member's copy of the
 * data would otherwise keep running at the same moment, and keep postponing each other.
 */
const STAGGER = { fromMs: 8000, byMs: 1000 } as const;
/** The failure count is reset after this long without a failure, ms. */
const FORGET_MS = 120_000;

type Work = (context: Context, task: MemberTask) => Promise<void>;

interface Running {
  text: string;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

/** The results of a member's recent repairs, which determine its backoff. */
interface Past {
  readonly failures: number;
  /** How many of the failures were waits for a safe re-seed. A successful repair forgives those. */
  readonly waits: number;
  readonly failedAt: number;
  /** Why the last repair failed; undefined when it succeeded. */
  readonly problem: string | undefined;
  /** The earliest time at which the next repair may start. */
  readonly notBefore: number;
}

const NO_PAST: Past = {
  failures: 0,
  waits: 0,
  failedAt: -Infinity,
  problem: undefined,
  notBefore: -Infinity,
};

/** Runs repairs in the background: concurrently across members, but one at a time on each. */
export class Repairs {
  readonly #context: Context;
  readonly #finished: () => void;
  readonly #running = new Map<string, Running>();
  readonly #past = new Map<string, Past>();

  /** @param finished called when a repair has ended, whether it failed or not */
  constructor(context: Context, finished: () => void) {
    this.#context = context;
    this.#finished = finished;
  }

  /** A description of each running repair, keyed by member name. */
  get work(): ReadonlyMap<string, string> {
    return new Map([...this.#running].map(([name, { text }]) => [name, text]));
  }

  /** Describes the last failure while a member's repair is in backoff; otherwise undefined. */
  problem(member: string): string | undefined {
    const { failures, problem, notBefore } = this.#past.get(member) ?? NO_PAST;
    const leftMs = notBefore - this.#context.clock.now();
    if (problem === undefined || leftMs <= 0) return undefined;
    return `${problem} (failed ${failures} times, next attempt in ${Math.ceil(leftMs / 1000)} s)`;
  }

  /** Begins a repair, unless one is running on that member or the last one ended a moment ago. */
  begin(repair: Repair, primary: string): void {
    const { member, action, reason } = repair;
    this.#begin([member, primary], `${action}: ${reason}`, (context, task) =>
      this.#repair(context, repair, { ...task, primary }),
    );
  }

  /** Like {@link begin}, on a standby site. */
  beginStep(step: StandbyStep): void {
    const { member, action, reason } = step;
    this.#begin([member], `${action}: ${reason}`, (context, task) => runStep(context, step, task));
  }

  /** Takes over each running CLONE that no repair is watching. */
  adoptClones(): void {
    for (const { member, isCloning } of this.#context.locks.all)
      if (isCloning) this.#begin([member.name], 'cloning', adoptClone);
  }

  /** @param changed the member to repair, and any other member whose status this may change */
  #begin(changed: readonly [string, ...string[]], text: string, work: Work): void {
    const [member] = changed;
    const { notBefore } = this.#past.get(member) ?? NO_PAST;
    if (this.#running.has(member) || notBefore > this.#context.clock.now()) return;
    const abort = new AbortController();
    const ended = this.#run(member, work, abort.signal)
      .then(() => this.#context.watch.refresh(changed))
      .finally(() => {
        this.#running.delete(member);
        this.#finished();
      });
    this.#running.set(member, { text, abort, ended });
  }

  /**
   * Resets the repair backoff of all members, after an administrator has resolved what blocked the
   * repairs.
   */
  retryNow(): void {
    this.#past.clear();
  }

  /** Cancels all repairs. Each one stops before its next step. */
  abort(reason: string): void {
    for (const { abort } of this.#running.values()) abort.abort(new Error(reason));
  }

  /** Waits until all repairs have ended. */
  async settled(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }

  async #run(member: string, work: Work, signal: AbortSignal): Promise<void> {
    const report = (text: string): void => {
      const running = this.#running.get(member);
      if (running !== undefined) running.text = text;
    };
    try {
      await work(forTask(this.#context, signal), { member, signal, report });
      this.#succeeded(member);
    } catch (error) {
      if (!signal.aborted) this.#failed(member, error as Error);
    }
  }

  async #repair(context: Context, { action, reason }: Repair, task: Rejoining): Promise<void> {
    const { member, primary } = task;
    switch (action) {
      case 'rejoin':
        if (await killIfHung(context, member)) return;
        await rejoin(context, task);
        return this.#endBackoffs();
      case 'reroute':
        return reroute(context, task, reason);
      case 'purge relay log':
        return purgeRelayLog(context, task);
      case 'detach':
        return detach(context, member);
      case 'release commits':
        return controlOf(context, member).inOwnSession(commitNothing);
      case 'stop writes':
        return stopWrites(context, member);
      case 'hold':
        return holdIfNeeded(context, member).then(() => undefined);
      case 'release hold':
        return releaseHold(context, member);
      case 'give up':
        return giveUpForGap(context, member);
      case 'declare GTIDs':
        return declareGtids(context, { member, primary });
      case 'fix settings':
        return controlOf(context, member).fixSettings(
          member === primary ? 'primary' : 'replica',
          context.acknowledgments,
        );
    }
    return action satisfies never;
  }

  /** Lets postponed repairs run now. They may have waited for a member that has just rejoined. */
  #endBackoffs(): void {
    for (const [member, past] of this.#past)
      if (past.problem !== undefined) this.#past.set(member, { ...past, notBefore: -Infinity });
  }

  /**
   * Records a successful repair. The member's next repair is delayed briefly, so that the control
   * loop first observes the result of this repair.
   */
  #succeeded(member: string): void {
    const now = this.#context.clock.now();
    const past = this.#past.get(member) ?? NO_PAST;
    const failures = now - past.failedAt > FORGET_MS ? 0 : past.failures - past.waits;
    this.#past.set(member, {
      ...past,
      failures,
      waits: 0,
      problem: undefined,
      notBefore: now + FIRST_PAUSE_MS,
    });
  }

  #failed(member: string, error: Error): void {
    const { clock, journal, platform } = this.#context;
    const now = clock.now();
    const past = this.#past.get(member) ?? NO_PAST;
    const failures = past.failures + 1;
    const waits = past.waits + Number(error instanceof MustWaitError);
    const problem = error.message;
    const backoffMs = Math.min(FIRST_PAUSE_MS * 2 ** (failures - 1), LONGEST_PAUSE_MS);
    const index = platform.members.findIndex(({ name }) => name === member);
    const pauseMs = backoffMs - (backoffMs < STAGGER.fromMs ? 0 : index * STAGGER.byMs);
    this.#past.set(member, { failures, waits, failedAt: now, problem, notBefore: now + pauseMs });
    journal.warn(
      'REPAIR_POSTPONED',
      `The repair of ${member} is postponed: ${problem}. Next attempt in ${pauseMs} ms`,
    );
  }
}
