import { entryOf } from '../common/history/classify.ts';
import type { HistoryEntry } from '../common/history/entry.ts';
import type { Details, Fault, DashboardEvent } from '../dashboard/protocol.ts';
import { factsOf } from '../dashboard/server/facts.ts';
import { changeOf, logOf } from '../dashboard/server/log.ts';
import { headlineOf } from '../platform/status/headline.ts';
import { lastFailoverIn } from '../platform/status/history.ts';
import { memberFacts } from '../platform/status/member-facts.ts';
import type { About } from '../proof/simulation/model.ts';
import type { Simulation } from '../proof/simulation/run.ts';
import { describeFault, type FaultKind, type Schedule } from '../proof/simulation/schedule.ts';
import { MIDNIGHT, type Action } from '../proof/simulation/start.ts';
import { OPERATORS } from './actions.ts';
import { partsOf, viewOf } from './parts.ts';
import { Traffic } from './traffic.ts';

/** One line of a history. */
export interface Line {
  /** Simulated milliseconds. */
  readonly at: number;
  readonly who: string;
  readonly what: string;
}

/**
 * Whether a history line logs a client write. Single-stepping through the simulation skips those
 * lines, because there are so many.
 */
export const isWrite = ({ what }: Line): boolean => /^writes \d/.test(what);

/** The number of history lines shown in a component's details. */
const SHOWN = 12;

/** The faults that the user can inject into simulated components. */
export const FAULTS: readonly Fault[] = ['kill', 'freeze', 'cut'];

/** The longest slow motion, and how long it continues after a failover, in simulated time. */
const SLOW_MS = 400;
const AFTERMATH_MS = 40;

const timeOf = (at: number): string => new Date(MIDNIGHT + at).toISOString();

/** Maps scheduled fault kinds to the equivalent faults that a user can inject. */
const MANUAL_FAULTS: Partial<Readonly<Record<FaultKind, Fault>>> = {
  kill: 'kill',
  power: 'kill',
  freeze: 'freeze',
  isolate: 'cut',
  'isolate-from-members': 'cut',
};

/** Converts simulation events into dashboard events. */
export class Reporter {
  /** The whole history. */
  readonly lines: Line[] = [];
  readonly #simulation: Simulation;
  readonly #schedule: Schedule;
  readonly #traffic: Traffic;
  readonly #news: DashboardEvent[] = [];
  /** What `holdfast events` would show. */
  readonly #events: HistoryEntry[] = [];
  /** The simulated time until which a failover plays in slow motion. */
  slowUntil = 0;

  constructor(simulation: Simulation, schedule: Schedule) {
    this.#simulation = simulation;
    this.#schedule = schedule;
    this.#traffic = new Traffic(simulation);
  }

  /**
   * Records a simulation event.
   * @param about the event's member, and its code if it is an operator event
   */
  hear(line: Line, { member, code }: About = {}): void {
    const { at, who, what } = line;
    this.lines.push(line);
    if (who === 'fault') this.#scheduled(line, member ?? '');
    if (code === undefined) return;
    this.#events.push(entryOf(member ?? 'operator', { at: timeOf(at), code, text: what }));
    if (code === 'PRIMARY_WRITABLE') this.slowUntil = Math.min(this.slowUntil, at + AFTERMATH_MS);
    if (code !== 'PRIMARY_CHANGE_STARTED') return;
    this.slowUntil = at + SLOW_MS;
    const { operators, world } = this.#simulation;
    for (const { loop } of operators) {
      if (loop === undefined) continue;
      loop.outage.onEnd = (entry) =>
        void this.#events.push({ ...entry, at: timeOf(world.timeline.now) });
    }
  }

  /** Records a user's action. */
  action({ at, do: what, part }: Action): void {
    const by = what === 'back' ? 'is recovered manually' : `${what}, injected manually`;
    this.lines.push({ at, who: part, what: by });
    if (what !== 'back') this.#fault(part, what, at);
  }

  /** Returns the events since the last call, followed by updates to the current state. */
  take(broken: Error | undefined): readonly DashboardEvent[] {
    const at = MIDNIGHT + this.#simulation.world.timeline.now;
    const operator = viewOf(this.#simulation);
    const status = { startedAt: timeOf(0), operator: operator ?? null, processes: [], events: [] };
    const { lastFailover } = lastFailoverIn(this.#events);
    const view = {
      // The operator takes that time from the real clock.
      headline: { ...headlineOf(status), since: undefined },
      notes:
        operator?.members.map((one) => `${one.name}: ${memberFacts(one, operator).join('; ')}`) ??
        [],
      parts: partsOf(this.#simulation, operator),
      lastFailover: lastFailover && changeOf(lastFailover),
    };
    this.#news.push({ kind: 'status', at, view, faults: FAULTS });
    this.#news.push({ kind: 'log', at, entries: logOf(this.#events) });
    const { from, moments } = this.#traffic.take();
    if (moments.length > 0) this.#news.push({ kind: 'traffic', at: MIDNIGHT + from, moments });
    this.#news.push({ kind: 'verdict', at, verdict: this.#traffic.verdict(broken) });
    return this.#news.splice(0);
  }

  /**
   * Discards the pending dashboard events. Seeking backward in the simulation generates past events
   * again, but the browser already has those events, and needs only the current state.
   */
  forget(): void {
    this.#traffic.take();
    this.#news.length = 0;
  }

  /** Returns a component's status and its most recent history lines. */
  details(part: string): Details {
    const operator = OPERATORS.findIndex((name) => name === part);
    const facts = factsOf(part, viewOf(this.#simulation) ?? null);
    const who = operator < 0 ? part : `operator-${operator}`;
    const log = this.lines
      .filter((line) => line.who === who && !isWrite(line))
      .slice(-SHOWN)
      .map(({ at, what }) => `${(at / 1000).toFixed(3)} s  ${what}`);
    return { facts, log };
  }

  /**
   * Reports a scheduled fault as the equivalent user-injected fault, or otherwise by its name.
   */
  #scheduled({ at, what }: Line, part: string): void {
    const fault = this.#schedule.faults.find((one) => describeFault(one) === what);
    if (fault === undefined) return;
    const manualFault = MANUAL_FAULTS[fault.kind];
    if (manualFault !== undefined) return this.#fault(part, manualFault, at);
    const whom = fault.kind.startsWith('operator') ? '' : `${part}: `;
    const text = `${whom}${fault.kind.replaceAll('-', ' ')}`;
    this.#news.push({ kind: 'said', at: MIDNIGHT + at, text });
  }

  #fault(part: string, fault: Fault, at: number): void {
    this.#news.push({ kind: 'fault', at: MIDNIGHT + at, part, fault });
    const isPrimary = viewOf(this.#simulation)?.primary === part;
    if (isPrimary && fault === 'kill') this.slowUntil = at + SLOW_MS;
  }
}
