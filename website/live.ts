import type { Details, DashboardEvent, Order, Part } from '../dashboard/protocol.ts';
import { actionsOf } from '../dashboard/server/scenarios.ts';
import { Simulation } from '../proof/simulation/run.ts';
import type { Action, Start } from '../proof/simulation/start.ts';
import { carryOut } from './actions.ts';
import { partsOf } from './parts.ts';
import { FAULTS, isWrite, Reporter, type Line } from './reporter.ts';
import { NARRATED_SCENARIOS, type Sentence } from './scenarios.ts';

/** The maximum simulated time that one step covers if no event occurs. */
const STEP_MS = 1000;

/** Clients cannot be killed: they would forget their acknowledged writes, which the checks need. */
const canBeKilled = ({ name }: Pick<Part, 'name'>): boolean => name !== 'clients';

/** Returns why an action is invalid, or undefined if it is valid. */
function whyNot({ do: what, part }: Action, parts: readonly Part[]): string | undefined {
  const state = parts.find(({ name }) => name === part)?.state;
  if (state === undefined) return `Unknown component ${part}.`;
  if (what === 'kill' && !canBeKilled({ name: part })) return `The ${part} cannot be killed here.`;
  const isDown = state !== 'running';
  return isDown && what !== 'back' && what !== 'cut' ? `${part} is not running.` : undefined;
}

/**
 * An interactive simulation in which the user can inject faults and seek to any time. Seeking
 * backward reruns the simulation from the start, which works because it is deterministic.
 */
export class Live {
  /** The invariant violation that stopped the simulation, if any. */
  broken: Error | undefined;
  /** The number of narration sentences reached so far. */
  told = 0;
  readonly #start: Start;
  readonly sentences: readonly Sentence[];
  readonly #turn: () => Promise<unknown>;
  readonly #actions: Action[];
  /** The number of `#actions` that have been executed. */
  #done = 0;
  #simulation: Simulation;
  #reporter: Reporter;
  #isDue = false;

  /** @param turn resolves after one event loop turn, when all pending promise callbacks have run */
  constructor(start: Start, turn: () => Promise<unknown>) {
    this.#start = start;
    this.#turn = turn;
    this.#actions = [...start.actions];
    this.sentences = NARRATED_SCENARIOS.find(({ name }) => name === start.story)?.sentences ?? [];
    [this.#simulation, this.#reporter] = this.#begin();
  }

  /** Simulated time, ms. */
  get now(): number {
    return this.#simulation.world.timeline.now;
  }

  /** The simulated time until which a failover plays in slow motion. */
  get slowUntil(): number {
    return this.#reporter.slowUntil;
  }

  /** The inputs that reproduce the current state. */
  get start(): Start {
    return { ...this.#start, actions: this.#actions, at: this.now };
  }

  /** The complete event history so far, including client writes. */
  get lines(): readonly Line[] {
    return this.#reporter.lines;
  }

  /** The last event before `time` that is not a client write. */
  lastBefore(time: number): Line | undefined {
    return this.lines.findLast((line) => line.at < time && !isWrite(line));
  }

  /** Seeks to a simulated time. Seeking forward stops early at the next narration sentence. */
  async go(to: number): Promise<void> {
    const isBack = to < this.now;
    if (isBack) [this.#simulation, this.#reporter] = this.#begin();
    const last = isBack ? Infinity : this.told;
    for (let action = this.#next; action !== undefined && action.at <= to; action = this.#next) {
      await this.#run(action.at, () => this.told > last);
      if (this.now < action.at) return;
      this.#done += 1;
      await this.#do(action);
    }
    await this.#run(to, () => this.told > last);
    if (isBack) this.#reporter.forget();
  }

  /** Steps forward to the next event, or back to the previous one. */
  async step(way: 'on' | 'back'): Promise<void> {
    const { now } = this;
    const before = this.lastBefore(now)?.at ?? 0;
    if (way === 'back') return this.go(Math.max(0, before, now - STEP_MS));
    const known = this.lastBefore(Infinity);
    const until = Math.min(now + STEP_MS, this.#next?.at ?? Infinity);
    await this.#run(until, () => this.lastBefore(Infinity) !== known);
    await this.go(this.now);
  }

  /**
   * Executes a user's command at the current simulated time. If the user has gone back in time, the
   * user's actions at later times are discarded.
   * @returns the error message, or undefined on success
   */
  async obey(order: Exclude<Order, { do: 'load' }>): Promise<string | undefined> {
    const parts = partsOf(this.#simulation);
    const chosen =
      order.do !== 'story'
        ? [{ part: order.part, fault: order.do }]
        : actionsOf(order.story, parts.filter(canBeKilled), {
            faults: FAULTS,
            random: Math.random,
          });
    if (typeof chosen === 'string') return chosen;
    const actions = chosen.map(({ part, fault }) => ({ at: this.now, do: fault, part }));
    const why = actions.map((action) => whyNot(action, parts)).find((one) => one !== undefined);
    if (why !== undefined) return why;
    this.#actions.length = this.#done;
    for (const action of actions) {
      this.#actions.push(action);
      this.#done += 1;
      await this.#do(action);
    }
    return undefined;
  }

  /** Returns the dashboard events since the last call. */
  news(): readonly DashboardEvent[] {
    return this.#reporter.take(this.broken);
  }

  details(part: string): Details {
    return this.#reporter.details(part);
  }

  get #next(): Action | undefined {
    return this.#actions[this.#done];
  }

  #begin(): [Simulation, Reporter] {
    const { schedule } = this.#start;
    const simulation: Simulation = new Simulation(schedule, (at, who, what, about) => {
      this.#reporter.hear({ at, who, what }, about);
      this.#hear((when) =>
        when instanceof RegExp ? when.test(`${who}: ${what}`) : when === about?.code,
      );
    });
    const { timeline } = simulation.world;
    timeline.settle = () => {
      this.#isDue = true;
    };
    for (const { when } of this.sentences) {
      if (typeof when === 'number') timeline.after(when, () => this.#hear((one) => one === when));
    }
    this.#done = this.told = 0;
    this.broken = undefined;
    return [simulation, new Reporter(simulation, schedule)];
  }

  /** Advances the narration if the next sentence's trigger matches. */
  #hear(isIt: (when: Sentence['when']) => boolean): void {
    const next = this.sentences[this.told];
    if (next !== undefined && isIt(next.when)) this.told += 1;
  }

  async #do(action: Action): Promise<void> {
    this.#reporter.action(action);
    carryOut(this.#simulation, action);
    await this.#turn();
  }

  /** Runs the simulation up to `until`, or until `isEnough` returns true. */
  async #run(until: number, isEnough: () => boolean): Promise<void> {
    const { timeline } = this.#simulation.world;
    try {
      while (this.broken === undefined && !isEnough() && timeline.step(until)) {
        if (this.#isDue) await this.#turn();
        this.#isDue = false;
      }
    } catch (error) {
      this.broken = error as Error;
      this.#hear((when) => when === 'broken');
    }
  }
}
