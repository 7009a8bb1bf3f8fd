import type { Identity } from '../../../common/system/processes.ts';
import type { ProcessKind, ProcessStatus } from '../../status/process.ts';
import type { SupervisorEventCode } from './events.ts';
import { appendLine, rotateLog } from './log-file.ts';
import { removeRecord, writeRecord, type RecordedProcess } from './record.ts';
import { SelfTests } from './self-tests.ts';
import { STOP_ORDER, type ProcessSpec } from './spec.ts';
import { Supervised } from './supervised.ts';

const FILE_MAINTENANCE_MS = 5000;
const EVENTS_KEPT = 100;

/** Something that happened to a process. */
export interface SupervisorEvent {
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly name: string;
  readonly code: SupervisorEventCode;
  readonly text: string;
}

export interface SupervisorOptions {
  readonly self: Identity;
  readonly statusPort: number;
  /** Path of `supervisor.json`. */
  readonly recordPath: string;
  /** Path of the supervisor's own log. */
  readonly logFile: string;
  /** Called after each event, and when a process's PID, state or health changes. */
  readonly onActivity?: () => void;
}

/** Keeps processes running, each in a process group of its own, and stops them in order. */
export class Supervisor {
  /** Called with each event. Must not throw. */
  onEvent: (event: SupervisorEvent) => void = () => undefined;
  readonly #options: SupervisorOptions;
  readonly #processes: Supervised[] = [];
  readonly #leaving = new Set<Supervised>();
  readonly #events: SupervisorEvent[] = [];
  readonly #files: NodeJS.Timeout;
  readonly #selfTests = new SelfTests();
  /** The processes last written to `supervisor.json`, used to skip redundant writes. */
  #recordedPids = '';
  /** The last write error of each file, so that it is reported only once. */
  readonly #problems = new Map<string, string>();
  #stopping: Promise<void> | undefined;

  /** @throws Problem if `supervisor.json` cannot be written */
  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#writeRecord([]);
    this.#files = setInterval(() => this.#lookAfterFiles(), FILE_MAINTENANCE_MS);
  }

  /** Starts a process and keeps it running. Does nothing once {@link stop} was called. */
  start(spec: ProcessSpec): void {
    if (this.#stopping !== undefined) return;
    const say = (code: SupervisorEventCode, text: string): void => this.say(spec.name, code, text);
    const process: Supervised = new Supervised(spec, {
      onChange: () => {
        this.#record();
        this.#options.onActivity?.();
      },
      onEvent: say,
      isWithdrawn: () => this.#selfTests.stateOf(spec).inService === false,
      onReady: (pid, signal) =>
        void this.#selfTests.follow({ spec: () => process.spec, pid, signal, say }),
    });
    const last = this.#processes.findLastIndex((other) => other.spec.kind === spec.kind);
    this.#processes.splice(last < 0 ? this.#processes.length : last + 1, 0, process);
    process.start();
  }

  /** Starts the self-tests of all processes. Call it when the stack is ready. */
  enableSelfTests(): void {
    this.#selfTests.enable();
  }

  /** Gives a process a new spec, and reloads or restarts it. Does not wait until it is ready. */
  async replace(spec: ProcessSpec): Promise<void> {
    const process = this.#named(spec.name);
    const { run, state } = process;
    if (spec.reload !== undefined && run !== undefined && state === 'running') {
      const old = process.spec;
      // The spec is replaced first, so that a process that crashes during the reload restarts with
      // the new settings.
      process.spec = spec;
      try {
        await spec.reload(run.pid);
      } catch (error) {
        process.spec = old;
        throw error;
      }
      return;
    }
    if (state === 'running') await process.spec.beforeRestart?.();
    await process.stop();
    process.spec = spec;
    if (this.#stopping === undefined) process.start();
  }

  /** Gives a process a spec for its next start, and leaves it running. */
  adopt(spec: ProcessSpec): void {
    this.#named(spec.name).spec = spec;
  }

  /** Drains and stops a process, and removes it from supervision. */
  async remove(name: string): Promise<void> {
    const process = this.#named(name);
    this.#leaving.add(process);
    try {
      if (process.state === 'running') await process.spec.drain?.();
      await process.stop();
      this.#processes.splice(this.#processes.indexOf(process), 1);
    } finally {
      this.#leaving.delete(process);
    }
  }

  #named(name: string): Supervised {
    const process = this.#processes.find(({ spec }) => spec.name === name);
    if (process === undefined) throw new RangeError(`There is no process ${name}.`);
    return process;
  }

  get specs(): readonly ProcessSpec[] {
    return this.#processes.map(({ spec }) => spec);
  }

  /** Adds an event to the status and to the supervisor's log. */
  say(name: string, code: SupervisorEventCode, text: string): void {
    const at = Date.now();
    this.#events.push({ at, name, code, text });
    if (this.#events.length > EVENTS_KEPT) this.#events.shift();
    appendLine(this.#options.logFile, `${name} ${text}`, at);
    this.onEvent({ at, name, code, text });
    this.#options.onActivity?.();
  }

  /** The last events, oldest first. */
  get events(): readonly SupervisorEvent[] {
    return this.#events;
  }

  get processes(): readonly ProcessStatus[] {
    const leaving = new Set([...this.#leaving].map(({ spec }) => spec.name));
    return this.#processes.map(({ spec, state, restarts, run, progress, isPaused }) => ({
      name: spec.name,
      kind: spec.kind,
      pid: run?.pid ?? null,
      port: spec.port,
      ...(spec.version === undefined ? {} : { version: spec.version }),
      state: leaving.has(spec.name) ? 'stopping' : (progress?.phase ?? state),
      restarts,
      startedAt: run === undefined ? null : new Date(run.startedAt).toISOString(),
      health: run?.health ?? 'unknown',
      ...this.#selfTests.stateOf(spec),
      ...(progress && { progress }),
      ...(isPaused && { isPaused }),
      ...(spec.recovery?.problem === undefined ? {} : { problem: spec.recovery.problem }),
    }));
  }

  /**
   * Stops all processes in order, and deletes `supervisor.json`. A second call waits for the same
   * shutdown.
   * @param onStop called before each kind of process is stopped
   */
  stop(onStop: (kind: ProcessKind) => void = () => {}): Promise<void> {
    this.#stopping ??= this.#stopAll(onStop);
    return this.#stopping;
  }

  async #stopAll(onStop: (kind: ProcessKind) => void): Promise<void> {
    for (const kind of STOP_ORDER) {
      const ofKind = this.#processes.filter(({ spec }) => spec.kind === kind);
      if (ofKind.length === 0) continue;
      onStop(kind);
      await Promise.all(ofKind.map((process) => process.stop()));
    }
    clearInterval(this.#files);
    removeRecord(this.#options.recordPath);
  }

  /**
   * Writes the running processes to `supervisor.json` immediately, so that they can be found and
   * stopped if the supervisor is killed.
   */
  #record(): void {
    const processes = this.#processes.flatMap(({ spec: { name, kind }, run }) =>
      run === undefined ? [] : [{ name, kind, pid: run.pid, born: run.born, program: run.program }],
    );
    const pids = processes.map(({ pid, program }) => `${pid} ${program}`).join();
    if (pids === this.#recordedPids) return;
    this.#try(this.#options.recordPath, () => {
      this.#writeRecord(processes);
      this.#recordedPids = pids;
    });
  }

  #writeRecord(processes: readonly RecordedProcess[]): void {
    const { recordPath, self: supervisor, statusPort } = this.#options;
    writeRecord(recordPath, { supervisor, statusPort, processes });
  }

  /** Rotates the logs, and retries writing `supervisor.json` in case the disk was full. */
  #lookAfterFiles(): void {
    this.#record();
    const logs = this.#processes.flatMap(({ spec }) => [spec.logFile, ...(spec.otherLogs ?? [])]);
    for (const path of [...logs, this.#options.logFile]) this.#try(path, () => rotateLog(path));
  }

  #try(path: string, action: () => void): void {
    try {
      action();
      this.#problems.delete(path);
    } catch (error) {
      const { message } = error as Error;
      if (this.#problems.get(path) !== message)
        this.say('supervisor', 'FILE_WRITE_FAILED', message);
      this.#problems.set(path, message);
    }
  }
}
