import { setTimeout as sleep } from 'node:timers/promises';
import { untilTick } from '../../../common/async/wait.ts';
import type { CpuUse } from '../../../common/system/processes.ts';
import { responds, RoutineProbe } from './probe.ts';
import { OBSERVED_MS, Silence } from './silence.ts';
import type { Patience, Probe } from './spec.ts';

/** The interval and the timeout of the readiness probe, in milliseconds. */
const START_EVERY_MS = 100;
const START_RESPONSE_MS = 5000;
/** A process with a liveness probe must become ready within this many milliseconds. */
const START_TIMEOUT_MS = 60_000;
/**
 * The interval between checks of a process that has missed a probe, in milliseconds. Another probe
 * is sent on every other check.
 */
const POLL_MS = 250;
/** The default interval between probes of a responsive process, in milliseconds. */
const ROUTINE_MS = 500;
/**
 * The status shows a process as unresponsive after this many milliseconds, which is two missed
 * probes.
 */
const SILENT_AFTER_MS = 1200;

/** A process's health according to its probes. `silent` means unresponsive. */
export type Health = 'ok' | 'silent' | 'unknown';

/** The callbacks of {@link watch}. None is called after the signal has aborted. */
export interface Watcher {
  readonly onReady: () => void;
  readonly onHealth: (health: Health) => void;
  /**
   * Called when the process has been unresponsive for too long, with the duration. No callback
   * follows it.
   */
  readonly onSilent: (ms: number) => void;
}

/** The probes and the CPU usage of a watched process. */
export interface Watched {
  readonly ready: Probe;
  readonly alive?: Probe & Patience;
  /**
   * Reads the process's CPU usage, to tell a frozen process from a busy one. Called only while it
   * is unresponsive.
   */
  readonly cpuUse: () => CpuUse;
}

/**
 * Probes a new process until it is ready, and then keeps probing to detect when the process becomes
 * unresponsive.
 * @param signal ends the watch, for example when the process has exited
 */
export async function watch(
  watched: Watched,
  watcher: Watcher,
  signal: AbortSignal,
): Promise<void> {
  const { ready, alive, cpuUse } = watched;
  const startedAt = performance.now();
  const silence = new Silence(startedAt);
  while (!signal.aborted && !(await responds(ready, START_RESPONSE_MS))) {
    await pause(START_EVERY_MS, signal);
    const ms = performance.now() - startedAt;
    if (alive === undefined || ms <= START_TIMEOUT_MS || signal.aborted) continue;
    if (!silence.isStarved(cpuUse(), START_TIMEOUT_MS)) return watcher.onSilent(ms);
  }
  if (signal.aborted) return;
  watcher.onReady();
  if (alive === undefined) return;
  using routine = new RoutineProbe(alive);
  while (!signal.aborted) {
    const isWell = (await routine.send(POLL_MS)) && alive.isPaused?.() !== true;
    if (signal.aborted) return;
    if (isWell) watcher.onHealth('ok');
    else if (!(await watchSilence({ ...alive, cpuUse }, watcher, signal))) return;
    await untilTick(alive.everyMs ?? ROUTINE_MS, signal);
  }
}

/**
 * Closely watches a process that has missed a probe.
 * @returns true when the process responds again, and false when the watch is over
 */
async function watchSilence(
  alive: Probe & Patience & Pick<Watched, 'cpuUse'>,
  watcher: Watcher,
  signal: AbortSignal,
): Promise<boolean> {
  const silence = new Silence(performance.now(), 2 * POLL_MS);
  let hasResponded = false;
  const probe = async (): Promise<void> => {
    // Probes may overlap. Even a late response shows that the process is alive.
    if (await responds(alive, alive.busyMs)) hasResponded = true;
  };
  for (let polls = 0; ; polls += 1) {
    if (polls % 2 === 0) void probe();
    await pause(POLL_MS, signal);
    if (signal.aborted) return false;
    const now = performance.now();
    const isPaused = alive.isPaused?.() === true;
    if (isPaused || hasResponded) silence.heard(now);
    const ms = silence.poll(now);
    watcher.onHealth(isPaused || ms > SILENT_AFTER_MS ? 'silent' : 'ok');
    if (hasResponded) return true;
    if (ms < alive.silentMs - OBSERVED_MS - POLL_MS) continue;
    const use = alive.cpuUse();
    if (silence.isStarved(use, alive.busyMs)) continue;
    const isFrozen = silence.isFrozen(now, use.usedMs);
    if (ms < alive.busyMs && (ms < alive.silentMs || !isFrozen)) continue;
    watcher.onSilent(ms);
    return false;
  }
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => undefined);
