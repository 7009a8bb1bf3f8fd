import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupView } from '../../../backup/status.ts';
import { fetchJson } from '../../../common/http.ts';
import { portsFrom } from '../../../local/stack/layout.ts';
import type { Stack } from '../../drills/stack/stack.ts';

const POLL_MS = 250;
const STATUS_MS = 10_000;

/** The highest RSS that a process has had, in MB; undefined when it has exited. Linux only. */
export function peakRss(pid: number): number | undefined {
  try {
    const [, kibibytes] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
    return kibibytes === undefined ? undefined : (Number(kibibytes) * 1024) / 1e6;
  } catch {
    return undefined;
  }
}

export const backupStatus = async ({ basePort }: Stack): Promise<BackupView> =>
  (await fetchJson(portsFrom(basePort).backup, '/status', STATUS_MS)) as BackupView;

/** The longest time without an upload, and what the benchmark was doing at its end. */
export interface UploadGap {
  readonly seconds: number;
  readonly during: string;
}

/**
 * Measures the intervals between uploads until the signal. Only an upload that advances the latest
 * restorable time counts, so a stalled stream of binlogs is a gap too.
 */
export async function longestUploadGap(
  stack: Stack,
  phase: () => string,
  signal: AbortSignal,
): Promise<UploadGap> {
  let longest: UploadGap = { seconds: 0, during: phase() };
  let [last, lastMs] = ['', performance.now()];
  while (!signal.aborted) {
    const until = (await backupStatus(stack).catch(() => undefined))?.restorableUntil ?? last;
    const seconds = (performance.now() - lastMs) / 1000;
    if (seconds > longest.seconds) longest = { seconds, during: phase() };
    if (until > last) [last, lastMs] = [until, performance.now()];
    await sleep(POLL_MS);
  }
  return longest;
}
