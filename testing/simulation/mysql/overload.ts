import type { Handler, Mysqld, SimulatedSystem } from '../model.ts';
import { blockedSessions, fileWaitMs } from './hung-files.ts';

/* Models heavy client load. The load follows each new primary, as real applications do. */

/** Under `overload`, commits and status queries complete only at this interval. */
const QUEUE_MS = 4500;
/** Under `starvation`, mysqld alternately runs and stalls for these durations. */
const RUNS_MS = 1500;
const STARVES_MS = 2500;
const SESSIONS = 500;

type Kind = 'busy' | 'overload' | 'starvation';
const loads = new WeakMap<SimulatedSystem, { readonly kind: Kind; readonly until: number }>();

function loadOn({ system, isOpen }: Mysqld): Kind | undefined {
  const load = loads.get(system);
  return isOpen && load !== undefined && system.timeline.now < load.until ? load.kind : undefined;
}

export function beginLoad(system: SimulatedSystem, kind: Kind, forMs: number): void {
  const { timeline } = system;
  loads.set(system, { kind, until: timeline.now + forMs });
  if (kind !== 'starvation') return;
  for (let at = RUNS_MS; at < forMs; at += RUNS_MS + STARVES_MS)
    timeline.after(at, () => starve(system));
}

function starve({ members, timeline }: SimulatedSystem): void {
  for (const { mysqld } of members) {
    if (mysqld === undefined || loadOn(mysqld) !== 'starvation') continue;
    timeline.pause(mysqld.process);
    timeline.after(STARVES_MS, () => timeline.resume(mysqld.process));
  }
}

/**
 * Runs `work` once the simulated disk accepts writes. If mysqld is overloaded, `work` is first
 * delayed, to model lock contention.
 */
export function whenAdmitted(mysqld: Mysqld, work: () => void): void {
  const { system, member, process } = mysqld;
  if (loadOn(mysqld) !== 'overload') return member.whenDisk(work);
  const waitMs = QUEUE_MS - (system.timeline.now % QUEUE_MS);
  system.timeline.after(waitMs, () => member.whenDisk(work), process);
}

export const sampleLoad: Handler = (mysqld, _, { done }) => {
  const { hung } = mysqld;
  const row = {
    running: loadOn(mysqld) === undefined ? 1 : SESSIONS,
    unacknowledged: hung.length,
    slow: blockedSessions(mysqld),
    diskWaitMs: fileWaitMs(mysqld),
    isMeasured: 'YES',
  };
  done({ rows: [row] });
};
