import type {
  Fault,
  GatewayView,
  Hello,
  Load,
  Migration,
  Mode,
  DashboardEvent,
  OperatorSummary,
  Part,
  Said,
  State,
  Step,
  Verdict,
  VirtualIp,
} from '../protocol.ts';
import { isOfShard } from '../protocol.ts';
import { FAULTS } from './faults.ts';
import type { TrafficMemory } from './traffic.ts';

/** The known progress of a failover. `times` are milliseconds since it began. */
export interface Failover {
  /** The primary that was lost. */
  readonly from: string;
  /** The fault that was injected into the old primary, or null if the dashboard knows of none. */
  readonly how: Fault | null;
  /** When the failover began, in Unix milliseconds. */
  readonly beganAt: number;
  times: Partial<Record<Step, number>>;
  /** The operator's message for the latest step of the failover. */
  reason: string;
  /** The new primary, once it takes writes. */
  to: string | null;
  tookMs: number | null;
  /** The peak number of waiting writes. */
  waited: number;
  /** Whether the traffic of the test clients was seen while there was no primary. */
  isObserved: boolean;
  /** Whether, since the takeover, a test write has succeeded at a time when none was waiting. */
  isDrained: boolean;
}

/** The most recent fault. */
interface LastFault {
  readonly part: string;
  readonly fault: Fault;
  readonly at: number;
  /** When a test write last succeeded after the fault, or null if none has. */
  servedAt: number | null;
}

/** The window in which {@link World.observe} looks for successful writes. */
const WINDOW_MS = 200;

/** The number of test requests that failed for any reason. */
const failuresOf = (verdict: Verdict | null): number =>
  verdict === null ? 0 : verdict.failed + verdict.endedWithEdge;

/** Whether a component is unreachable: killed, frozen or partitioned. */
export const isAway = ({ state }: Part): boolean => ['dead', 'frozen', 'cut'].includes(state);

/** Sorts `web-2` before `web-10`. */
export const byName: (a: string, b: string) => number = new Intl.Collator('en', { numeric: true })
  .compare;

/**
 * The dashboard's view model: all displayed state at one point in time. The state changes only when
 * a `DashboardEvent` is applied.
 */
export class World {
  readonly parts = new Map<string, Part>();
  load: Load = 'gentle';
  /** Why the test clients were turned off. Empty while the API accepts their requests. */
  loadRefusal = '';
  virtualIp: VirtualIp | null = null;
  gateway: GatewayView | null = null;
  migration: Migration | null = null;
  epoch: number | null = null;
  primary: string | null = null;
  /** The reason for the operator's current decision. */
  reason = '';
  operator: OperatorSummary | null = null;
  backup: Extract<DashboardEvent, { kind: 'backup' }> | null = null;
  where: Hello['where'] = 'machine';
  /** Drills, recordings and simulations count as demonstrations. */
  mode: Mode = 'demo';
  /** The faults that the user can inject on this platform. */
  faults: readonly Fault[] = [];
  /**
   * Explains why the faults that are missing from `faults` cannot be injected. Empty if all faults
   * are available.
   */
  hint = '';
  verdict: Verdict | null = null;
  /** When the number of failed test requests last grew. */
  failedAt = -Infinity;
  fault: LastFault | null = null;
  failover: Failover | null = null;
  readonly log: (Said & { readonly at: number })[] = [];
  /** Each shard's view model, if there are several shards. `shard` is the selected one. */
  readonly shards: readonly World[] = [];
  readonly shard: number = 0;
  /**
   * Whether a failover is in progress, and the dashboard has received an event for each of the
   * failover's steps so far.
   */
  #followsSteps = false;
  /**
   * Whether `parts` still holds the components from a previous connection to the dashboard server.
   * Some of those components may no longer exist, so the next update replaces them all.
   */
  #isStale = false;

  apply(news: DashboardEvent): void {
    switch (news.kind) {
      case 'hello':
        // During drills, `hint` describes the running drill, so a different hint means that a new
        // drill has started. Clear the previous drill's fault and failover.
        if (news.hint !== this.hint) Object.assign(this, { fault: null, failover: null });
        Object.assign(this, { where: news.where, faults: news.faults, hint: news.hint });
        this.mode = news.mode ?? 'demo';
        this.log.splice(0, this.log.length, ...news.log);
        this.#followsSteps = false;
        this.#isStale = true;
        this.virtualIp = null;
        this.gateway = null;
        this.migration = null;
        return;
      case 'faults':
        Object.assign(this, { faults: news.faults, hint: news.hint });
        return;
      case 'parts':
        return this.#update(news);
      case 'operator':
        Object.assign(this, { epoch: news.epoch, primary: news.primary, reason: news.reason });
        this.operator = news;
        return;
      case 'backup':
        this.backup = news;
        return;
      case 'fault':
        return this.#break(news);
      case 'step':
        return this.#step(news);
      case 'virtual-ip':
        this.virtualIp = news.virtualIp;
        return;
      case 'gateway':
        this.gateway = news.gateway;
        return;
      case 'migration':
        this.migration = news.migration;
        return;
      case 'load':
        this.load = news.load;
        this.loadRefusal = news.refusal ?? '';
        return;
      case 'verdict':
        if (failuresOf(news.verdict) > failuresOf(this.verdict)) this.failedAt = news.at;
        this.verdict = news.verdict;
        return;
      case 'said':
        this.log.push(news);
        return;
      case 'beat':
      case 'shards':
      case 'traffic':
        return;
      default:
        news satisfies never;
    }
  }

  /**
   * Notes what the test clients did at the displayed time. The headline says nothing about requests
   * that is not noted here.
   */
  observe(traffic: TrafficMemory, at: number): void {
    if (this.load === 'off') return;
    const held = traffic.sample(at, 10)?.held;
    const hasWritten = (traffic.sample(at, WINDOW_MS)?.writes ?? 0) > 0;
    for (const { failover: run, fault } of [this, ...this.shards]) {
      if (fault !== null && hasWritten && at - WINDOW_MS > fault.at) fault.servedAt = at;
      if (run === null || held === undefined) continue;
      const endedAt = run.beganAt + (run.tookMs ?? Infinity);
      // A short failover can begin and end between two frames.
      if (at < endedAt + WINDOW_MS) run.isObserved = true;
      if (run.to === null) run.waited = Math.max(run.waited, held);
      else if (held === 0 && hasWritten && at - WINDOW_MS > endedAt) run.isDrained = true;
    }
  }

  /** Returns the names of all components of a kind, such as `mysql`. */
  names(kind: string): readonly string[] {
    return [...this.parts.keys()].filter((name) => name.startsWith(kind)).sort(byName);
  }

  is(name: string, ...states: readonly State[]): boolean {
    const state = this.parts.get(name)?.state;
    return state !== undefined && states.includes(state);
  }

  /** Returns the reachable component that has a role, such as `master`. */
  whoIs(role: string): string | null {
    const found = [...this.parts.values()].find((part) => part.role === role && !isAway(part));
    return found?.name ?? null;
  }

  /** The nginx that holds the virtual IP and is running. */
  get holder(): string | null {
    const name = this.virtualIp?.holder ?? null;
    return name !== null && this.is(name, 'up', 'ending') ? name : null;
  }

  /**
   * Returns the view model that the named component belongs to, which lists the faults that can be
   * injected into the component. For a per-shard component, such as a member, returns the selected
   * shard's view model. Otherwise, returns `this`.
   */
  homeOf(name: string): World {
    return (isOfShard(name) ? this.shards[this.shard] : undefined) ?? this;
  }

  /**
   * Adds the prefix "Shard N:" if the text starts with the name of a component that each shard has,
   * such as a member. Does nothing with a single shard.
   */
  withShard(text: string, shard: number = this.shard): string {
    return this.shards.length > 0 && isOfShard(text) ? `Shard ${shard}: ${text}` : text;
  }

  get isSimulated(): boolean {
    return this.where === 'simulation';
  }

  /** The stack has no HTTP service, and so the dashboard has no test clients. */
  get isDatabaseOnly(): boolean {
    const hasService = [...this.parts.keys()].some((name) => /^(nginx|web)/.test(name));
    const isKnown = (this.shards[0] ?? this).parts.size > 0;
    return !this.isSimulated && isKnown && !hasService;
  }

  /** The test clients have not run, so there are no figures about requests to the API. */
  get isUnmeasured(): boolean {
    return this.isDatabaseOnly || (this.load === 'off' && this.verdict === null);
  }

  get isFailingOver(): boolean {
    return this.failover !== null && this.failover.to === null;
  }

  #update({ parts, gone = [] }: DashboardEvent & { kind: 'parts' }): void {
    if (this.#isStale && parts.length > 0) {
      this.parts.clear();
      this.#isStale = false;
    }
    for (const name of gone) this.parts.delete(name);
    for (const part of parts) this.parts.set(part.name, part);
    // Stop showing a failover once a primary is running. The failover's final step (`release`)
    // never arrives if the old primary recovered in time, or if the event stream was disconnected.
    // A simulation never misses a step, but can bring back a primary from an earlier failover. So
    // in a simulation, check only whether the primary that just failed is running again.
    const hasPrimary = parts.some(
      ({ name, state, role }) =>
        state === 'up' && role === 'primary' && (name === this.failover?.from || !this.isSimulated),
    );
    if (hasPrimary && this.isFailingOver && !this.#followsSteps) this.failover = null;
  }

  #break({ part: name, fault, at }: DashboardEvent & { kind: 'fault' }): void {
    const role = this.parts.get(name)?.role;
    this.#put(name, FAULTS[fault].after, '');
    this.fault = { part: name, fault, at, servedAt: null };
    // When a fault hits the primary, show a failover at once, unless the fault is a pod deletion. A
    // deleted pod terminates gracefully, and accepts writes until the operator promotes another
    // member.
    if (role === 'primary' && fault !== 'delete') this.failover = begun(name, fault, at);
  }

  #step({ step, at, members, text }: DashboardEvent & { kind: 'step' }): void {
    const [member = ''] = members;
    this.#followsSteps = step !== 'release';
    if (step === 'notice' && !this.isFailingOver) {
      this.failover = begun(member, this.fault?.part === member ? this.fault.fault : null, at);
    }
    const run = this.failover;
    if (run === null) return;
    run.times = { ...run.times, [step]: at - run.beganAt };
    run.reason = text;
    if (step === 'fence') for (const name of members) this.#put(name, 'fenced', '');
    if (step === 'elect') this.#put(member, 'promoting', '');
    if (step !== 'release') return;
    const fenced = this.names('mysql').filter((name) => this.is(name, 'fenced'));
    for (const name of fenced) this.#put(name, 'up', 'replica');
    this.#put(member, 'up', 'primary');
    this.primary = member;
    Object.assign(run, { to: member, tookMs: at - run.beganAt });
  }

  #put(name: string, state: State, role: string): void {
    const unknown = { name, lagSeconds: null, missing: null, clients: null };
    this.parts.set(name, { ...unknown, ...this.parts.get(name), state, role });
  }
}

const begun = (from: string, how: Fault | null, beganAt: number): Failover => ({
  from,
  how,
  beganAt,
  times: {},
  reason: '',
  to: null,
  tookMs: null,
  waited: 0,
  isObserved: false,
  isDrained: false,
});
