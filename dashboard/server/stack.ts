import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupView } from '../../backup/status.ts';
import { describeMigration } from '../../migrate/describe.ts';
import type { OperatorView } from '../../operator/view.ts';
import { UNKNOWN_OPERATOR } from '../protocol.ts';
import type {
  Details,
  Fault,
  Migration,
  DashboardEvent,
  Order,
  Part,
  Said,
  VirtualIp,
} from '../protocol.ts';
import { FAULTS } from '../world/faults.ts';
import { EventLog } from './event-log.ts';
import { factsOfMember, factsOfOperator } from './facts.ts';
import { entryOfEpisode, GatewayWatch } from './gateway-watch.ts';
import { partOf } from './parts.ts';
import type { Platform } from './platform.ts';
import { Roster } from './roster.ts';
import { actionsOf, type Action } from './scenarios.ts';
import { stepOf, type FailoverStep } from './steps.ts';

/**
 * The pauses between polls in milliseconds: `CALM` when idle, and `LIVELY` for a while after a
 * change.
 */
const CALM = { platform: 2000, operator: 1000, gateway: 1000, migration: 1000 } as const;
const LIVELY = { platform: 250, operator: 40, gateway: 250, migration: 1000 } as const;
const LIVELY_MS = 5000;
/** The minimum pause between polls, as a multiple of the last poll's duration. */
const LIVELY_BACKOFF = 3;

/**
 * For this long after a failover step is reported, the member states in the operator's status are
 * ignored. The status lags behind the step, so the dashboard would otherwise show the old states
 * again.
 */
const STEPS_KNOW_BETTER_MS = 500;

/** Polls a stack, publishes its changes as events, and injects faults, on any platform. */
export class WatchedStack {
  readonly #platform: Platform;
  readonly #tell: (news: DashboardEvent) => void;
  readonly #eventLog: EventLog;
  readonly #parts = new Map<string, Part>();
  readonly #roster = new Roster();
  readonly #gateway = new GatewayWatch();
  #virtualIp: VirtualIp | null = null;
  #operator: OperatorView | null = null;
  #operatorTold = '';
  #backup: BackupView | null = null;
  #migration: Migration | null = null;
  #watching = new AbortController();
  /**
   * Platform events up to this time are already handled, or occurred while there were no viewers.
   */
  #heardUntil = 0;
  #livelyUntil = 0;
  #stepsUntil = 0;
  /**
   * Aborted to end the pauses between polls early, so that the effects of a fault are seen at once.
   */
  #pauses = new AbortController();
  /** When the last fault was injected. Results of polls that started earlier may be stale. */
  #struckAt = 0;
  /** Settles when the fault injections in flight have finished. */
  #striking: Promise<unknown> = Promise.resolve();

  /**
   * Polling starts only when {@link watch} is called.
   * @param tell called for every dashboard event
   */
  constructor(platform: Platform, tell: (news: DashboardEvent) => void) {
    this.#platform = platform;
    this.#tell = tell;
    this.#eventLog = new EventLog(({ at, sign, text, more }) =>
      tell({ kind: 'said', at, sign, text, more }),
    );
    this.#watching.abort();
  }

  /** Adds an entry to the event log. */
  say(said: Said & { readonly at: number }): void {
    this.#eventLog.say(said);
  }

  /** Returns the events that give a new viewer the current state. */
  news(): readonly DashboardEvent[] {
    const { where, faults, hint } = this.#platform;
    const at = Date.now();
    const log = [...this.#eventLog.said];
    return [
      { kind: 'hello', at, where, faults, hint, log },
      { kind: 'parts', at, parts: this.parts },
      this.#operatorNews(),
      this.#backupNews(),
      { kind: 'virtual-ip', at, virtualIp: this.#virtualIp },
      { kind: 'gateway', at, gateway: this.#gateway.view },
      { kind: 'migration', at, migration: this.#migration },
    ];
  }

  get parts(): readonly Part[] {
    return [...this.#parts.values()];
  }

  get faults(): readonly Fault[] {
    return this.#platform.faults;
  }

  get virtualIp(): VirtualIp | null {
    return this.#virtualIp;
  }

  /** Whether an nginx has been seen. A database-only stack has none. */
  get hasEdge(): boolean {
    return [...this.#parts.keys()].some((name) => name.startsWith('nginx'));
  }

  /** Polls until {@link rest} is called. */
  watch(): void {
    if (!this.#watching.signal.aborted) return;
    this.#watching = new AbortController();
    this.#heardUntil = Date.now();
    this.#eventLog.resume();
    this.#gateway.resume();
    void this.#repeat('platform', () => this.#look());
    void this.#repeat('operator', () => this.#askOperator());
    void this.#repeat('gateway', () => this.#askGateway());
    void this.#repeat('migration', () => this.#askMigration());
  }

  rest(): void {
    this.#watching.abort();
  }

  /**
   * Executes a command from the dashboard, such as injecting a fault.
   * @returns the error message, or undefined on success
   */
  async obey(order: Exclude<Order, { do: 'load' }>): Promise<string | undefined> {
    this.#livelyUntil = performance.now() + LIVELY_MS;
    if (order.do === 'back') return await whyNot(this.#platform.bringBack(order.part));
    const there = { faults: this.faults, random: Math.random, virtualIp: this.#virtualIp };
    const actions =
      order.do !== 'story'
        ? [{ part: order.part, fault: order.do }]
        : actionsOf(order.story, this.parts, there);
    return typeof actions === 'string' ? actions : await this.strikeAll(actions);
  }

  /**
   * Describes a fault for its confirmation. The description changes with the target's role and pod,
   * so a confirmation for a replica does not apply once that member is the primary.
   * @returns undefined for an unknown component
   */
  describe({ part, fault }: Action): string | undefined {
    const role = this.#parts.get(part)?.role;
    if (role === undefined) return undefined;
    const shown = { acts: 'leader', 'stands by': 'standby' }[role] ?? role;
    const target = shown === '' ? part : `${part} (${shown})`;
    return `${FAULTS[fault].verb} ${target}: ${this.#platform.placeOf?.(part) ?? 'on this machine'}`;
  }

  /**
   * Injects faults concurrently.
   * @returns the first error message, or undefined if all succeeded
   */
  async strikeAll(actions: readonly Action[]): Promise<string | undefined> {
    this.#livelyUntil = performance.now() + LIVELY_MS;
    const struck = Promise.all(actions.map(({ part, fault }) => whyNot(this.#strike(part, fault))));
    this.#striking = struck;
    return (await struck).find((why) => why !== undefined);
  }

  /** Fetches a component's diagnostic details. Undefined for an unknown component. */
  async details(name: string): Promise<Details | undefined> {
    const details = await this.#platform.details(name);
    const operator = this.#operator;
    if (details === undefined) return undefined;
    const facts = [...details.facts, ...this.#gateway.factsOf(name)];
    if (operator === null) return { ...details, facts };
    const more = name === 'operator' ? factsOfOperator(operator) : factsOfMember(operator, name);
    return { ...details, facts: [...facts, ...more] };
  }

  async #strike(name: string, fault: Fault): Promise<void> {
    const part = this.#parts.get(name);
    if (part === undefined) throw new Error(`Unknown component ${name}.`);
    const { faults, hint } = this.#platform;
    if (!faults.includes(fault === 'pause' ? 'freeze' : fault)) throw new Error(hint);
    if (fault === 'pause' && this.#virtualIp?.nodes.some((node) => node.name === name) !== true) {
      throw new Error(`${name} has no keepalived to be paused with. Freeze it instead.`);
    }
    this.#struck(part, fault, await this.#platform.strike(name, fault));
  }

  #struck(part: Part, fault: Fault, at: number): void {
    this.#struckAt = performance.now();
    this.#livelyUntil = performance.now() + LIVELY_MS;
    this.#parts.set(part.name, { ...part, state: FAULTS[fault].after });
    this.#tell({ kind: 'fault', at, part: part.name, fault });
    this.#eventLog.fault(part, fault, at);
    this.#pauses.abort();
    this.#pauses = new AbortController();
  }

  async #repeat(whom: keyof typeof CALM, poll: () => Promise<void>): Promise<void> {
    const { signal } = this.#watching;
    while (!signal.aborted) {
      const began = performance.now();
      await poll().catch(() => undefined);
      const ended = performance.now();
      // Pause longer after a slow poll, because rapid polling on a busy machine would slow down the
      // failover itself.
      const livelyMs = Math.max(LIVELY[whom], (ended - began) * LIVELY_BACKOFF);
      const pauseMs = Math.min(CALM[whom], ended < this.#livelyUntil ? livelyMs : Infinity);
      await sleep(pauseMs, undefined, { signal: this.#pauses.signal }).catch(() => undefined);
    }
  }

  async #look(): Promise<void> {
    const polledAt = performance.now();
    const { ended, said } = await this.#platform.look(this.#heardUntil);
    await this.#striking;
    this.#heardUntil = Math.max(this.#heardUntil, ...[...ended, ...said].map(({ at }) => at));
    for (const one of said) this.#eventLog.say(one);
    for (const { name, at } of ended) {
      const part = this.#parts.get(name);
      // Show a process's exit as a kill only if the dashboard still shows the process as up. If the
      // process is not shown as up, the dashboard injected the fault and has already reported that
      // fault.
      if (part?.state === 'up') this.#struck(part, 'kill', at);
    }
    if (polledAt >= this.#struckAt) this.#compare();
    this.#compareVirtualIp();
    await this.#askBackups();
  }

  #compareVirtualIp(): void {
    const virtualIp = this.#platform.virtualIp();
    const at = Date.now();
    if (JSON.stringify(virtualIp) === JSON.stringify(this.#virtualIp)) return;
    this.#virtualIp = virtualIp;
    this.#livelyUntil = performance.now() + LIVELY_MS;
    this.#tell({ kind: 'virtual-ip', at, virtualIp });
    if (virtualIp !== null) this.#eventLog.virtualIp(virtualIp, at);
  }

  async #askBackups(): Promise<void> {
    const backup = await this.#platform.backup();
    if (JSON.stringify(backup) === JSON.stringify(this.#backup)) return;
    this.#backup = backup;
    this.#tell(this.#backupNews());
  }

  async #askMigration(): Promise<void> {
    const unknown = this.#migration === null ? undefined : null;
    const report = await this.#platform.migration().catch(() => unknown);
    const migration = report === undefined ? null : describeMigration(report);
    if (JSON.stringify(migration) === JSON.stringify(this.#migration)) return;
    this.#migration = migration;
    this.#tell({ kind: 'migration', at: Date.now(), migration });
  }

  async #askGateway(): Promise<void> {
    const news = this.#gateway.update(await this.#platform.gateway(), Date.now());
    if (news === undefined) return;
    this.#tell(news);
    if (news.episode !== undefined) this.#eventLog.say(entryOfEpisode(news.episode, news.at));
  }

  async #askOperator(): Promise<void> {
    const polledAt = performance.now();
    const operator = await this.#platform.operator();
    // Wait for the fault injections in flight, so that a fault is reported before the operator's
    // reaction.
    await this.#striking;
    this.#operator = operator;
    for (const step of (operator?.events ?? []).map(stepOf)) {
      if (step !== undefined && this.#eventLog.isNew(step)) this.#tellStep(step);
    }
    const news = this.#operatorNews();
    const text = JSON.stringify({ ...news, at: 0 });
    if (text !== this.#operatorTold) this.#tell(news);
    this.#operatorTold = text;
    if (polledAt > this.#struckAt) this.#compare();
  }

  #tellStep(step: FailoverStep): void {
    this.#livelyUntil = performance.now() + LIVELY_MS;
    this.#stepsUntil = performance.now() + STEPS_KNOW_BETTER_MS;
    this.#tell({ kind: 'step', ...step });
    this.#eventLog.step(step);
    // On a failover step, the browser changes the displayed states of the members that the step
    // names. The server publishes only changed states, so forget what it last published for those
    // members. Their actual states are then sent again.
    for (const name of step.members) this.#parts.delete(name);
  }

  #backupNews(): DashboardEvent {
    const { restorableUntil, provenAt, problem } = this.#backup ?? {};
    const time = (iso: string | null = null): number | null =>
      iso === null ? null : Date.parse(iso);
    return {
      kind: 'backup',
      at: Date.now(),
      until: time(restorableUntil),
      provenAt: time(provenAt),
      problem: problem ?? '',
    };
  }

  #operatorNews(): DashboardEvent & { kind: 'operator' } {
    // Omit parts of the operator's status. `members` and `events` are published separately, and
    // the dashboard uses neither `keylessTables` nor `comparison`.
    const {
      members: _members,
      events: _events,
      keylessTables: _tables,
      comparison: _comparison,
      decision,
      ...view
    } = this.#operator ?? {};
    const remedy = decision?.remedy?.replace(/\.$/, '');
    const reason = [decision?.reason, remedy].filter(Boolean).join('. ');
    return { ...UNKNOWN_OPERATOR, ...view, kind: 'operator', at: Date.now(), reason };
  }

  /** Publishes the components that have changed. */
  #compare(): void {
    const isFailingOver = performance.now() < this.#stepsUntil;
    const all = this.#platform.parts();
    const { added, gone } = this.#roster.update(all);
    this.#eventLog.scaled('added', added);
    this.#eventLog.scaled('removed', gone);
    const changed = all.flatMap((seen): readonly Part[] => {
      const before = this.#parts.get(seen.name);
      const part = partOf(seen, {
        operator: this.#operator,
        before,
        isNew: this.#roster.isNew(seen.name),
      });
      const isKnownBySteps = isFailingOver && seen.kind === 'mysql' && seen.process === 'runs';
      if (isKnownBySteps && !seen.isCut) return [];
      if (JSON.stringify(part) === JSON.stringify(before)) return [];
      // Detect a fault that was injected from outside the dashboard.
      const fault = part.state === 'frozen' ? 'freeze' : part.state === 'dead' ? 'kill' : undefined;
      if (fault !== undefined && before?.state === 'up') this.#struck(before, fault, Date.now());
      if (part.state !== before?.state) this.#livelyUntil = performance.now() + LIVELY_MS;
      this.#parts.set(part.name, part);
      this.#eventLog.part(part);
      return [part];
    });
    for (const name of gone) this.#parts.delete(name);
    if (changed.length + gone.length === 0) return;
    this.#tell({ kind: 'parts', at: Date.now(), parts: changed, ...(gone.length > 0 && { gone }) });
  }
}

/** Resolves to the promise's error message, or to undefined if it succeeds. */
const whyNot = (done: Promise<void>): Promise<string | undefined> =>
  done.then(
    () => undefined,
    (error: unknown) => (error as Error).message,
  );
