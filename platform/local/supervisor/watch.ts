import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOOPBACK } from '../../../common/names.ts';
import type { CpuUse } from '../../../common/system/processes.ts';
import { OBSERVED_MS, Silence } from './silence.ts';
import type { Patience, Probe } from './spec.ts';

/** Milliseconds between two probes of a process that starts, and the time for each answer. */
const START_EVERY_MS = 100;
const START_RESPONSE_MS = 5000;
/** A process with a liveness probe must answer for the first time within this; in milliseconds. */
const START_TIMEOUT_MS = 60_000;
/** Milliseconds between two looks at a running process. It is asked at every second look. */
const LOOK_EVERY_MS = 250;
/** The status calls a process silent after two probes without an answer; in milliseconds. */
const SILENT_AFTER_MS = 1200;

/** What the probes say of a process. */
export type Health = 'ok' | 'silent' | 'unknown';

/** Called by {@link watch}, never after its signal. */
export interface Watcher {
  readonly onReady: () => void;
  readonly onHealth: (health: Health) => void;
  /** The process was silent for too long, in milliseconds. This is the last call. */
  readonly onSilent: (ms: number) => void;
}

/** What is asked. */
export interface Watched {
  readonly ready: Probe;
  readonly alive?: Probe & Patience;
  /** Read only while the process is silent. */
  readonly cpuUse: () => CpuUse;
}

/**
 * Watches a process from its start on: first until it is ready, then until it falls silent.
 * @param signal ends the watch, as when the process has ended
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
  const ask = async (): Promise<void> => {
    // Asked again before the last answer: each says that the process works, however late it is.
    if (await responds(alive, alive.busyMs)) silence.heard(performance.now());
  };
  for (let looks = 0; ; looks += 1) {
    if (looks % 2 === 0) void ask();
    await pause(LOOK_EVERY_MS, signal);
    if (signal.aborted) return;
    const now = performance.now();
    const isPaused = alive.isPaused?.() === true;
    if (isPaused) silence.heard(now);
    const ms = silence.look(now);
    watcher.onHealth(isPaused || ms > SILENT_AFTER_MS ? 'silent' : 'ok');
    if (ms < alive.silentMs - OBSERVED_MS - LOOK_EVERY_MS) continue;
    const use = alive.cpuUse();
    if (silence.isStarved(use, alive.busyMs)) continue;
    const isFrozen = silence.isFrozen(now, use.usedMs);
    if (ms >= alive.busyMs || (ms >= alive.silentMs && isFrozen)) return watcher.onSilent(ms);
  }
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => undefined);

/**
 * Asks once, on a connection of its own: a kept one would not show that new clients get in. Any
 * answer counts, since it shows that the process lives.
 * @param timeoutMs milliseconds for the answer
 */
export function responds({ port, path }: Probe, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: LOOPBACK, port });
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
