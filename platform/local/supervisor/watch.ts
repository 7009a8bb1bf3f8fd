import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOOPBACK } from '../../../common/names.ts';
import type { CpuUse } from '../../../common/system/processes.ts';
import { OBSERVED_MS, Silence } from './silence.ts';
import type { Patience, Probe } from './spec.ts';

/** The interval and the timeout of the readiness probe, in milliseconds. */
const START_EVERY_MS = 100;
const START_RESPONSE_MS = 5000;
/** A process with a liveness probe must become ready within this many milliseconds. */
const START_TIMEOUT_MS = 60_000;
/**
 * The interval between checks of a running process, in milliseconds. A probe is sent on every other
 * check.
 */
const POLL_MS = 250;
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
  if (alive !== undefined) await watchSilence({ ...alive, cpuUse }, watcher, signal);
}

async function watchSilence(
  alive: Probe & Patience & Pick<Watched, 'cpuUse'>,
  watcher: Watcher,
  signal: AbortSignal,
): Promise<void> {
  const silence = new Silence(performance.now());
  const probe = async (): Promise<void> => {
    // Probes may overlap. Even a late response shows that the process is alive.
    if (await responds(alive, alive.busyMs)) silence.heard(performance.now());
  };
  for (let polls = 0; ; polls += 1) {
    if (polls % 2 === 0) void probe();
    await pause(POLL_MS, signal);
    if (signal.aborted) return;
    const now = performance.now();
    const isPaused = alive.isPaused?.() === true;
    if (isPaused) silence.heard(now);
    const ms = silence.look(now);
    watcher.onHealth(isPaused || ms > SILENT_AFTER_MS ? 'silent' : 'ok');
    if (ms < alive.silentMs - OBSERVED_MS - POLL_MS) continue;
    const use = alive.cpuUse();
    if (silence.isStarved(use, alive.busyMs)) continue;
    const isFrozen = silence.isFrozen(now, use.usedMs);
    if (ms >= alive.busyMs || (ms >= alive.silentMs && isFrozen)) return watcher.onSilent(ms);
  }
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => undefined);

/**
 * Sends one probe on a new connection, because a reused one would not show that new clients can
 * connect. Any response counts as success.
 * @param timeoutMs the timeout for the response
 */
export function responds(
  { host = LOOPBACK, port, path }: Probe,
  timeoutMs: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (responded: boolean): void => {
      clearTimeout(late);
      socket.destroy();
      resolve(responded);
    };
    const late = setTimeout(() => settle(false), timeoutMs);
    socket.once('connect', () => {
      if (path === undefined) settle(true);
      else socket.write(`GET ${path} HTTP/1.1\r\nHost: ${LOOPBACK}\r\nConnection: close\r\n\r\n`);
    });
    socket.once('data', () => settle(true));
    socket.on('error', () => settle(false));
    socket.once('close', () => settle(false));
  });
}
