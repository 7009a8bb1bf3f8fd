import type { Details, Fault, News, Order, Part } from '../../dashboard/protocol.ts';
import { actionsOf } from '../../dashboard/server/scenarios.ts';
import { Simulation } from '../simulation/run.ts';
import { carryOut } from './actions.ts';
import { partsOf } from './parts.ts';
import { isWrite, Reporter, type Line } from './reporter.ts';
import { NARRATED_SCENARIOS, type Sentence } from './scenarios.ts';
import type { Action, Start } from './start.ts';

/** What can be done to simulated parts. */
const FAULTS: readonly Fault[] = ['kill', 'freeze', 'cut'];

/** The longest step, where nothing happens, ms. */
const STEP_MS = 1000;

/** Killed clients would forget what they were told, and nobody could check it any more. */
const canBeKilled = ({ name }: Pick<Part, 'name'>): boolean => name !== 'clients';

/** Why something cannot be done to a part; undefined: it can. */
function whyNot({ do: what, part }: Action, parts: readonly Part[]): string | undefined {
  const state = parts.find(({ name }) => name === part)?.state;
  if (state === undefined) return `Unknown component ${part}.`;
  if (what === 'kill' && !canBeKilled({ name: part })) return `The ${part} cannot be killed here.`;
  const isDown = state === 'dead' || state === 'starting';
  return isDown && what !== 'back' && what !== 'cut' ? `${part} is not running.` : undefined;
}

/**
 * A simulation that a person plays with: breaks things at any moment, and goes back to any moment.
 * Going back is to let the same happen again from the beginning, since the same start always gives
 * the same history.
 */
export class Live {
  /** Why it does not go on: a check has failed. */
  broken: Error | undefined;
  /** How many sentences of its scenario have come. */
  told = 0;
  readonly #start: Start;
  readonly sentences: readonly Sentence[];
  readonly #turn: () => Promise<unknown>;
  readonly #actions: Action[];
  /** How many of them are done. */
  #done = 0;
  #simulation: Simulation;
  #reporter: Reporter;
  #isDue = false;

  /** @param turn ends after a turn of the event loop: all promises that were due are settled */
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

  /** What led here: the same start gives the same again. */
  get start(): Start {
    return { ...this.#start, actions: this.#actions, at: this.now };
  }

  /** All that has happened in the simulation so far, writes of clients included. */
  get lines(): readonly Line[] {
    return this.#reporter.lines;
  }

  /** The last thing that happened before a time, but for writes of clients. */
  lastBefore(time: number): Line | undefined {
    return this.lines.findLast((line) => line.at < time && !isWrite(line));
  }

  /** To a moment. On the way ahead it stops where its scenario has something to say. */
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

  /** To the next thing that happens, or back to the one before. */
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
   * Does what a person wants, now. What was done later before somebody went back is forgotten.
   * @returns why it cannot be done; undefined: it was done
   */
  async obey(order: Exclude<Order, { do: 'load' }>): Promise<string | undefined> {
    const parts = partsOf(this.#simulation, { elected: '', view: undefined });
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

  /** What is new since the last call, for the page. */
  news(): readonly News[] {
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
      const step = this.#reporter.hear({ at, who, what }, about)?.step;
      this.#hear((when) => (when instanceof RegExp ? when.test(`${who}: ${what}`) : when === step));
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

  /** The next sentence comes if this is what it waits for. */
  #hear(isIt: (when: Sentence['when']) => boolean): void {
    const next = this.sentences[this.told];
    if (next !== undefined && isIt(next.when)) this.told += 1;
  }

  async #do(action: Action): Promise<void> {
    this.#reporter.action(action);
    carryOut(this.#simulation, action);
    await this.#turn();
  }

  /** Lets everything happen until a time, or until it is enough. */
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
