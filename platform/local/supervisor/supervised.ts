import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberProgress } from '../../../common/health/member-progress.ts';
import { ioBytesOf } from '../../../common/system/io-progress.ts';
import {
  cpuUse,
  endGroup,
  identify,
  programOf,
  sendSigterm,
  signalGroup,
  type Identity,
} from '../../../common/system/processes.ts';
import type { State } from '../../status/process.ts';
import type { SupervisorEventCode } from './events.ts';
import { spawnHeld } from './held-spawn.ts';
import { Restarts } from './restarts.ts';
import type { Ending, Launch, ProcessSpec, Recovery } from './spec.ts';
import { watch, type Health } from './watch.ts';

/** The callbacks of a {@link Supervised} process. */
export interface Listener {
  /** Called when the process's PID, state or health changes. */
  readonly onChange: () => void;
  /** Called for each event, such as `ended by SIGKILL`. */
  readonly onEvent: (code: SupervisorEventCode, text: string) => void;
  /** Called before each start. */
  readonly isWithdrawn: () => boolean;
  /** Called when a run is ready. The signal aborts when that run exits or is asked to stop. */
  readonly onReady: (pid: number, signal: AbortSignal) => void;
}

/** One execution of the process, from its start to its exit. */
interface Run extends Identity {
  program: string;
  /** Unix time in milliseconds. */
  readonly startedAt: number;
  health: Health;
}

/** How a run ended. */
interface Outcome extends Omit<Ending, 'respondedMs'> {
  readonly asked: 'restart' | 'nothing';
}

/** A start or a shutdown that takes less time shows no progress, ms. */
const SLOW_MS = 5000;

/** How often a paused process looks whether its file is gone, ms. */
const PAUSED_POLL_MS = 250;

const NOT_STARTED: Outcome = { asked: 'nothing', wasKilled: false };

/** A process that is restarted whenever it exits, until it is stopped. */
export class Supervised {
  /** The spec may be replaced at any time. The next start uses the new one. */
  spec: ProcessSpec;
  readonly #listener: Listener;
  readonly #restarts = new Restarts();
  #state: State = 'stopped';
  #enteredAt = 0;
  /** When the current run first passed its readiness probe. */
  #respondedAt: number | undefined;
  #run: Run | undefined;
  /** Settles when the current run has ended. */
  #over: Promise<void> = Promise.resolve();
  #preparing = new AbortController();
  #pause: NodeJS.Timeout | undefined;

  constructor(spec: ProcessSpec, listener: Listener) {
    this.spec = spec;
    this.#listener = listener;
  }

  get state(): State {
    return this.#state;
  }

  /** The total number of restarts. */
  get restarts(): number {
    return this.#restarts.count;
  }

  /** The current run, or undefined while the process is not running. */
  get run(): Readonly<Run> | undefined {
    return this.#run;
  }

  /** The progress of a member's slow start or shutdown, if the system counts file I/O. */
  get progress(): MemberProgress | undefined {
    const isSlow = this.#state !== 'running' && performance.now() - this.#enteredAt > SLOW_MS;
    if (this.spec.kind !== 'mysql' || this.#run === undefined || !isSlow) return undefined;
    const ioBytes = ioBytesOf(this.#run.pid);
    if (ioBytes === 0) return undefined;
    return { phase: this.#state === 'stopped' ? 'stopping' : 'starting', ioBytes };
  }

  /** Whether the process is down, and its `pauseFile` keeps it so. */
  get isPaused(): boolean {
    const { pauseFile } = this.spec;
    return this.#run === undefined && pauseFile !== undefined && existsSync(pauseFile);
  }

  start(): void {
    if (this.isPaused) {
      if (this.#state !== 'stopped') this.#enter('stopped');
      this.#pause = setTimeout(() => this.start(), PAUSED_POLL_MS);
      return;
    }
    this.#enter('starting');
    this.#over = this.#live();
  }

  /** Stops the process without restarting it. Resolves when its whole process group has exited. */
  async stop(): Promise<void> {
    this.#enter('stopped');
    clearTimeout(this.#pause);
    this.#preparing.abort();
    if (this.#run === undefined) return this.#over;
    const {
      askToStop: ask = sendSigterm,
      stopTimeoutMs: timeoutMs,
      longestStopMs: longestMs,
    } = this.spec;
    let allowedMs = timeoutMs;
    const onSlow = (ms: number): void => {
      allowedMs = Math.min(ms + timeoutMs, longestMs ?? Infinity);
      this.#listener.onEvent('PROCESS_STOP_SLOW', `is still writing its data after ${ms / 1000} s`);
    };
    const { pid } = this.#run;
    const how = await endGroup({ pid, ask, ended: this.#over, timeoutMs, longestMs, onSlow });
    if (how === 'ended') return;
    const cause =
      how === 'refused' ? 'could not be shut down' : `did not stop within ${allowedMs / 1000} s`;
    this.#listener.onEvent('PROCESS_STOP_TIMEOUT', `${cause} and was killed`);
  }

  #enter(state: State): void {
    this.#state = state;
    this.#enteredAt = performance.now();
    this.#listener.onChange();
  }

  /** Prepares and runs the process once, and then schedules its restart. Never rejects. */
  async #live(): Promise<void> {
    this.#respondedAt = undefined;
    const { signal } = (this.#preparing = new AbortController());
    const { asked, ...ending } = await this.#runOnce(signal);
    const now = performance.now();
    const respondedMs = now - (this.#respondedAt ?? now);
    if (!signal.aborted) this.#enter(asked === 'restart' ? 'starting' : 'backing-off');
    const isRepaired =
      asked === 'nothing' && (await this.#recover({ ...ending, respondedMs }, signal));
    if (signal.aborted) return this.#listener.onChange();
    const pauseMs = this.#restarts.pauseAfter(respondedMs, isRepaired ? 'restart' : asked);
    this.#pause = setTimeout(() => this.start(), pauseMs);
  }

  async #runOnce(signal: AbortSignal): Promise<Outcome> {
    try {
      this.spec.recovery?.starting();
      const launch = await this.spec.launch(signal, this.#listener.isWithdrawn());
      return signal.aborted ? NOT_STARTED : await this.#spawn(launch);
    } catch (error) {
      const { message } = error as Error;
      if (!signal.aborted)
        this.#listener.onEvent('PROCESS_START_FAILED', `could not be started: ${message}`);
      return { ...NOT_STARTED, error: message };
    }
  }

  /**
   * Runs the process's recovery hook after a failure.
   * @returns whether the hook repaired anything
   */
  async #recover(ending: Ending, signal: AbortSignal): Promise<boolean> {
    const { recovery } = this.spec;
    if (recovery === undefined || signal.aborted) return false;
    try {
      const events = await recovery.failed(ending, signal);
      for (const event of events) this.#listener.onEvent('MEMBER_REPAIR', event);
      return events.length > 0 && recovery.problem === undefined;
    } catch (error) {
      const text = `could not be diagnosed: ${(error as Error).message}`;
      if (!signal.aborted) this.#listener.onEvent('MEMBER_REPAIR', text);
      return false;
    }
  }

  async #killWhenDamaged(recovery: Recovery, { pid }: Run, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const mustStop = await sleep(recovery.everyMs, undefined, { signal })
        .then(() => recovery.mustStop(signal))
        .catch(() => false);
      if (!mustStop || signal.aborted || this.#state === 'stopped') continue;
      this.#listener.onEvent('MEMBER_REPAIR', 'is being stopped to repair its data directory');
      signalGroup(pid, 'SIGKILL');
    }
  }

  async #spawn(launch: Launch): Promise<Outcome> {
    const { recovery } = this.spec;
    for (const event of launch.events ?? []) this.#listener.onEvent('DATA_PREPARED', event);
    const { child, release } = spawnHeld(launch, this.spec);
    const ended = new Promise<Outcome>((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code, signal) => resolve(this.#exited(code, signal)));
    });
    const { pid } = child;
    if (pid === undefined) return ended;
    const over = new AbortController();
    const born = identify(pid)?.born ?? 'gone';
    const run: Run = {
      pid,
      born,
      program: programOf(pid),
      startedAt: Date.now(),
      health: 'unknown',
    };
    this.#run = run;
    this.#listener.onChange();
    release();
    void this.#watch(run, over.signal);
    if (recovery !== undefined) void this.#killWhenDamaged(recovery, run, over.signal);
    void this.spec.housekeeping?.(over.signal, pid);
    try {
      return await ended;
    } finally {
      over.abort();
      // Kill the rest of the process group. Otherwise, the workers of a killed nginx would keep
      // serving alongside the restarted nginx.
      signalGroup(run.pid, 'SIGKILL');
      this.#run = undefined;
    }
  }

  #exited(code: number | null, signal: NodeJS.Signals | null): Outcome {
    const asked = code !== null && (this.spec.restartCodes ?? []).includes(code);
    if (this.#state !== 'stopped') {
      const how = signal === null ? `exited with code ${code ?? 0}` : `ended by ${signal}`;
      if (asked) this.#listener.onEvent('PROCESS_RESTART_REQUESTED', 'requested a restart');
      else this.#listener.onEvent('PROCESS_EXITED', how);
    }
    return { asked: asked ? 'restart' : 'nothing', wasKilled: signal === 'SIGKILL' };
  }

  #watch(run: Run, signal: AbortSignal): Promise<void> {
    const onHealth = (health: Health): void => {
      if (run.health === health) return;
      run.health = health;
      this.#listener.onChange();
    };
    const onSilent = (ms: number): void => {
      this.#listener.onEvent(
        'PROCESS_UNRESPONSIVE',
        `did not respond for ${(ms / 1000).toFixed(1)} s and is killed`,
      );
      signalGroup(run.pid, 'SIGKILL');
    };
    const onReady = (): void => {
      if (this.#state !== 'starting') return;
      this.#respondedAt = performance.now();
      // The shell has replaced itself with the server by now.
      run.program = programOf(run.pid);
      this.#enter('running');
      this.#listener.onReady(run.pid, AbortSignal.any([signal, this.#preparing.signal]));
      if (this.restarts > 0)
        this.#listener.onEvent('PROCESS_RESTARTED', `is running again, pid ${run.pid}`);
    };
    const watched = { ...this.spec, cpuUse: () => cpuUse(run.pid) };
    return watch(watched, { onReady, onHealth, onSilent }, signal);
  }
}
