import { existsSync } from 'node:fs';
import {
  LayerHealth,
  type HealthEvent,
  type ServiceState,
} from '../../../common/health/layer-health.ts';
import { testUntil } from '../../../common/health/self-test-loop.ts';
import type { SelfTest, Verdict } from '../../../common/health/self-test.ts';
import { freeBytes } from '../../../common/system/directories.ts';
import { signalGroup } from '../../../common/system/processes.ts';
import type { ProcessKind } from '../../status/process.ts';
import type { SupervisorEventCode } from './events.ts';
import type { ProcessSpec } from './spec.ts';

/** The kinds whose clients the supervisor can move. Redis has Sentinel for that. */
const WITHDRAWABLE: ReadonlySet<ProcessKind> = new Set(['nginx', 'web', 'gateway']);
/** A disk with less free space counts as full. */
const FULL_BYTES = 256 * 1024;
/** The delay before each attempt to repair a lasting problem, ms. */
const REPAIR_MS = 1000;
/** How long a problem that needs a restart may last, ms. */
const RESTART_MS = 10_000;

/** One run of a supervised process. */
export interface TestedRun {
  /** Returns the current spec, which a reload can replace. */
  readonly spec: () => ProcessSpec;
  readonly pid: number;
  /** Aborted when the process exits or is asked to stop. */
  readonly signal: AbortSignal;
  readonly say: (code: SupervisorEventCode, text: string) => void;
}

function fullDisk({ logFile, health }: ProcessSpec): string | undefined {
  const paths = [...(health?.files ?? []), logFile];
  const full = paths.find((path) => existsSync(path) && freeBytes(path) < FULL_BYTES);
  return full === undefined ? undefined : `has a full disk at ${full}. Free disk space`;
}

/** Tests the running processes, and repairs or withdraws those that cannot do their job. */
export class SelfTests {
  readonly #layers = new Map<ProcessKind, LayerHealth>();
  readonly #enabled = Promise.withResolvers<void>();

  /** Starts the tests. Until the stack is ready, most processes would fail them. */
  enable(): void {
    this.#enabled.resolve();
  }

  stateOf({ kind, name }: ProcessSpec): ServiceState {
    return this.#layers.get(kind)?.stateOf(name) ?? {};
  }

  /** Tests a process that has become ready, until its signal aborts. Never rejects. */
  async follow(run: TestedRun): Promise<void> {
    await this.#enabled.promise;
    const { name, kind, health } = run.spec();
    if (health === undefined || run.signal.aborted) return;
    const layer = this.#layers.getOrInsertComputed(
      kind,
      () => new LayerHealth(WITHDRAWABLE.has(kind)),
    );
    const isWithdrawn = (): boolean => layer.stateOf(name).inService === false;
    // A withdrawal outlasts a restart, which rarely repairs a broken network.
    run.signal.addEventListener('abort', () => isWithdrawn() || layer.forget(name));
    const ownTest = health.createTest(run.signal);
    const test = async (verdict: Verdict | undefined): Promise<SelfTest> => {
      const result = await ownTest(verdict);
      const problem = result.canServe ? fullDisk(run.spec()) : undefined;
      return problem === undefined ? result : { ...result, problem };
    };
    const repairs = new Repairs(run, isWithdrawn());
    const onResult = async (events: readonly HealthEvent[]): Promise<void> => {
      for (const { code, text } of events) run.say(code, text);
      await repairs.reconcile(layer.stateOf(name));
    };
    await testUntil(run.signal, { name, layer, test, onResult });
  }
}

/** Acts on the self-tests of one run. */
class Repairs {
  readonly #run: TestedRun;
  /**
   * The spec with which the process is withdrawn, and the end of its drain while that is in
   * progress. A reload with another spec undoes the withdrawal.
   */
  #withdrawal: { readonly spec: ProcessSpec; readonly drainsUntil?: number } | undefined;
  #repairAt: number | undefined;
  #restartAt: number | undefined;
  #lastError = '';

  constructor(run: TestedRun, isWithdrawn: boolean) {
    this.#run = run;
    this.#withdrawal = isWithdrawn ? { spec: run.spec() } : undefined;
  }

  /** Never rejects. A step that fails is repeated after the next self-test. */
  async reconcile({ problem, inService }: ServiceState): Promise<void> {
    try {
      this.#restoreFiles(inService !== false);
      if (inService === false) this.#withdraw(problem);
      else this.#returnToService();
      this.#restartFor(problem);
      await this.#repair(problem);
      this.#lastError = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastError && !this.#run.signal.aborted)
        this.#run.say('PROCESS_REPAIR_FAILED', `could not be repaired: ${message}`);
      this.#lastError = message;
    }
  }

  #restoreFiles(isInService: boolean): void {
    const { spec, pid, say } = this.#run;
    const { health } = spec();
    const missing = health?.files?.find((path) => !existsSync(path));
    if (missing === undefined) return;
    if (health?.restoreFiles === undefined) {
      say('PROCESS_REPAIRED', `has lost ${missing}, and is restarted to recreate it`);
      signalGroup(pid, 'SIGKILL');
      return;
    }
    health.restoreFiles(pid, isInService);
    say('PROCESS_REPAIRED', `has lost ${missing}, which was recreated`);
  }

  #withdraw(problem: string | undefined): void {
    const spec = this.#run.spec();
    const now = performance.now();
    if (this.#withdrawal?.spec !== spec)
      this.#withdrawal = { spec, drainsUntil: now + (spec.health?.startDrain?.(problem) ?? 0) };
    const { drainsUntil } = this.#withdrawal;
    if (drainsUntil === undefined || now < drainsUntil) return;
    spec.health?.setInService?.(this.#run.pid, false);
    this.#withdrawal = { spec };
  }

  #returnToService(): void {
    if (this.#withdrawal === undefined) return;
    this.#run.spec().health?.setInService?.(this.#run.pid, true);
    this.#withdrawal = undefined;
  }

  #restartFor(problem: string | undefined): void {
    const { spec, pid, say } = this.#run;
    const now = performance.now();
    const isNeeded = problem !== undefined && problem === spec().health?.restartsFor;
    this.#restartAt = isNeeded ? (this.#restartAt ?? now + RESTART_MS) : undefined;
    if (now < (this.#restartAt ?? Infinity)) return;
    say('PROCESS_REPAIRED', `${problem}, and is restarted`);
    signalGroup(pid, 'SIGKILL');
  }

  async #repair(problem: string | undefined): Promise<void> {
    const now = performance.now();
    this.#repairAt = problem === undefined ? undefined : (this.#repairAt ?? now + REPAIR_MS);
    if (now < (this.#repairAt ?? Infinity)) return;
    this.#repairAt = undefined;
    // An unresponsive process cannot be repaired, and its self-test has already reported that.
    const done = await this.#run
      .spec()
      .health?.repair?.()
      .catch(() => undefined);
    if (done !== undefined) this.#run.say('PROCESS_REPAIRED', done);
  }
}
