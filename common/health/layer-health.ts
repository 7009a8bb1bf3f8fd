import type { HealthEventCode } from './events.ts';
import type { SelfTest } from './self-test.ts';

/* Decides which processes of one layer serve, without I/O: docs/internals/partial-failures.md. */

/** How long a result must last before it has a consequence, ms. A failover is usually shorter. */
const CONFIRM_MS = 1500;
/** The same for a slow or missing response, which a burst of load can cause. */
const CONFIRM_SLOW_MS = 2500;
const SLOW_MS = 500;
/** A process takes over the clients of a slow one only if it responds this quickly, ms. */
const PROMPT_MS = 100;
/**
 * How long a withdrawn process must pass before it returns, ms. The time doubles if it is withdrawn
 * again soon, because a slow process may pass only while it has no clients.
 */
const PROBATION_MS = { first: 2000, longest: 60_000 } as const;

export const UNRESPONSIVE = 'does not respond to its self-test';
const SLOW = `responds slowly: its self-test takes over ${SLOW_MS} ms. Check its CPU and disk`;

/** The state of one process, for the status. */
export interface ServiceState {
  /** Why its self-test has been failing. It follows the process's name in a sentence. */
  readonly problem?: string;
  /** False while the process is withdrawn. Otherwise omitted. */
  readonly inService?: false;
}

export interface HealthEvent {
  readonly name: string;
  readonly code: HealthEventCode;
  /** Follows the process's name in a sentence. */
  readonly text: string;
}

/** How long a condition has held in consecutive self-tests. */
class Streak {
  #since: number | undefined;
  #last = 0;

  record(holds: boolean, now: number): void {
    this.#since = holds ? (this.#since ?? now) : undefined;
    this.#last = now;
  }

  lasted(ms: number): boolean {
    return this.#since !== undefined && this.#last - this.#since >= ms;
  }
}

class Process {
  readonly name: string;
  readonly passing = new Streak();
  readonly prompt = new Streak();
  readonly failing = new Streak();
  /** It does not respond, or reports that it cannot serve. A slow process still serves. */
  readonly useless = new Streak();
  readonly impaired = new Streak();
  responds = true;
  isSlow = false;
  /** The problem in the latest result, and the one that has lasted long enough to be shown. */
  latest: string | undefined;
  shown: string | undefined;
  isWithdrawn = false;
  returnedAt = -Infinity;
  probationMs = 0;

  constructor(name: string) {
    this.name = name;
  }

  get confirmMs(): number {
    return this.isSlow ? CONFIRM_SLOW_MS : CONFIRM_MS;
  }

  record(test: SelfTest | undefined, now: number): void {
    this.responds = test !== undefined;
    this.isSlow = test === undefined || (test.canServe && test.ms > SLOW_MS);
    const passes = test?.canServe === true && !this.isSlow;
    this.latest = test === undefined ? UNRESPONSIVE : this.isSlow ? SLOW : test.problem;
    this.passing.record(passes, now);
    this.prompt.record(passes && test.ms <= PROMPT_MS, now);
    this.failing.record(!passes, now);
    this.useless.record(test?.canServe !== true, now);
    this.impaired.record(this.latest !== undefined, now);
  }
}

/** The self-test results of a layer's processes, and which of them are withdrawn from service. */
export class LayerHealth {
  readonly #processes = new Map<string, Process>();
  readonly mayWithdraw: boolean;

  /** @param mayWithdraw false for a layer whose problems are only reported */
  constructor(mayWithdraw: boolean) {
    this.mayWithdraw = mayWithdraw;
  }

  /** Whether any process has just failed or is withdrawn, so that a decision may be near. */
  get isUnsettled(): boolean {
    return [...this.#processes.values()].some(
      ({ latest, shown, isWithdrawn }) =>
        isWithdrawn || (latest === undefined) !== (shown === undefined),
    );
  }

  stateOf(name: string): ServiceState {
    const { shown, isWithdrawn = false } = this.#processes.get(name) ?? {};
    return {
      ...(shown !== undefined && { problem: shown }),
      ...(isWithdrawn && { inService: false }),
    };
  }

  /** Forgets a process that has exited. Its successor starts in service. */
  forget(name: string): void {
    this.#processes.delete(name);
  }

  /**
   * Records a self-test, and reconsiders whether that process serves.
   * @param test undefined if the process did not respond
   * @param now monotonic time, ms
   */
  record(name: string, test: SelfTest | undefined, now: number): readonly HealthEvent[] {
    const process = this.#processes.getOrInsertComputed(name, () => new Process(name));
    process.record(test, now);
    const events = [showProblem(process), this.mayWithdraw && this.#review(process, now)];
    return events.flatMap((event) => (event ? [{ name, ...event }] : []));
  }

  #review(process: Process, now: number): Omit<HealthEvent, 'name'> | undefined {
    const all = [...this.#processes.values()];
    const others = all.filter((other) => other !== process && !other.isWithdrawn);
    if (process.isWithdrawn) {
      if (!mayReturn(process, others)) return undefined;
      process.isWithdrawn = false;
      process.returnedAt = now;
      return { code: 'PROCESS_RETURNED', text: 'is back in service' };
    }
    if (!process.failing.lasted(process.confirmMs)) return undefined;
    // If most processes are unreachable, the fault is more likely on the observer's side.
    if (!process.responds && all.filter((one) => !one.responds).length * 2 > all.length)
      return undefined;
    const substitute = others.find((other) =>
      (process.isSlow ? other.prompt : other.passing).lasted(process.confirmMs),
    );
    if (substitute === undefined) return undefined;
    const isRepeat = now - process.returnedAt < PROBATION_MS.longest;
    process.probationMs = isRepeat
      ? Math.min(2 * process.probationMs, PROBATION_MS.longest)
      : PROBATION_MS.first;
    process.isWithdrawn = true;
    const text = `is withdrawn from service, since ${substitute.name} can serve`;
    return { code: 'PROCESS_WITHDRAWN', text };
  }
}

/**
 * Whether a withdrawn process returns. While it still fails, it does so only if the others are
 * worse off. A fault that spreads to the whole layer therefore moves no clients.
 */
function mayReturn(
  { passing, useless, probationMs, responds }: Process,
  others: readonly Process[],
): boolean {
  if (passing.lasted(probationMs)) return true;
  if (passing.lasted(0) && !others.some((other) => other.passing.lasted(0))) return true;
  if (!useless.lasted(0) && others.every((other) => other.useless.lasted(CONFIRM_MS))) return true;
  return responds && others.every((other) => !other.responds && other.failing.lasted(CONFIRM_MS));
}

function showProblem(process: Process): Omit<HealthEvent, 'name'> | undefined {
  const { latest, shown, impaired, confirmMs } = process;
  if (latest !== undefined && shown === undefined && !impaired.lasted(confirmMs)) return undefined;
  // The response times of a slow process vary, so one quick response proves little.
  const wasSlow = shown === SLOW || shown === UNRESPONSIVE;
  if (latest === undefined && wasSlow && !process.passing.lasted(CONFIRM_MS)) return undefined;
  process.shown = latest;
  if (latest === undefined)
    return shown === undefined
      ? undefined
      : { code: 'PROCESS_RECOVERED', text: 'passes its self-test again' };
  return shown === undefined ? { code: 'PROCESS_IMPAIRED', text: latest } : undefined;
}
