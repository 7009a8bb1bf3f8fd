import { needsApi } from '../common/deployment/database-only.ts';
import { Problem } from '../common/errors/problem.ts';
import { applyConditions } from './production/conditions.ts';
import type { DrillContext, Scenario, Stage } from './scenario.ts';
import { Stack } from './stack/stack.ts';
import { OwnStack, type OwnStackOptions } from './stack/temporary-stack.ts';

/** The parts of a drill's context that do not depend on the stack. */
export type SharedContext = Pick<DrillContext, 'now' | 'signal' | 'note' | 'recording'>;

/** A drill's requirements for its stack. */
export type Needs = Pick<
  Scenario,
  'name' | 'needs' | 'needsNewStack' | 'cache' | 'durability' | 'hasFleet'
>;

/** Provides the stack for each drill in a sequence. */
export interface Stages<S extends DrillContext = Stage> {
  /**
   * Returns the context, including the stack, for the next drill.
   * @throws Problem if the stack does not meet the drill's requirements
   */
  readonly stageFor: (needs: Needs) => Promise<S>;
  /** Reports whether the last drill passed. */
  readonly record?: (hasPassed: boolean) => void;
  /** Stops every stack that this object started. The caller must always call it. */
  readonly end: () => Promise<void>;
}

/**
 * The error for a sharded installation. A drill reads only shard 0, so it would report the rows on
 * other shards as lost, and would not clean them up.
 */
export const refusalOfShards = (count: number, remedy: string): Problem =>
  new Problem(
    `Drills verify one MySQL cluster, and this installation has ${count} shards. ${remedy}`,
    { code: 'OPERATION_REFUSED' },
  );

/** Runs drills on the local stack that is already running, and leaves it running. */
export const runningStages = (dataDir: string, common: SharedContext): Stages => ({
  stageFor: async ({ name, needs, cache, durability, hasFleet }) => {
    if (needs !== undefined || cache !== undefined || durability !== undefined) {
      throw new Problem(`${name} requires its own stack: omit --here.`);
    }
    const stack = await Stack.find(dataDir);
    const { databaseOnly, shards } = await stack.status();
    if (databaseOnly === true && hasFleet !== true) throw needsApi(`The drill ${name}`);
    if (shards !== undefined) throw refusalOfShards(shards.length, 'Omit --here.');
    return { ...common, own: null, stack };
  },
  end: () => Promise.resolve(),
});

/** Drills with the same key can share a temporary stack. */
export const stackKeyOf = ({ needs, cache = 'sentinel', durability = 'synced' }: Needs): string =>
  `${needs ?? 'its own stack'}, ${cache}, ${durability}`;

type SharedOptions = Pick<OwnStackOptions, 'production' | 'hasDiskFaults' | 'settings'>;

/**
 * Starts temporary stacks for drills. Consecutive drills with the same requirements share a stack.
 * After a failed drill, the stack's data is kept and the next drill gets a new stack.
 */
export class OwnStages implements Stages {
  readonly #common: SharedContext;
  readonly #options: SharedOptions;
  #own: OwnStack | undefined;
  #stage: Stage | undefined;
  #madeFor = '';
  #isIntact = true;

  constructor(common: SharedContext, options: SharedOptions = {}) {
    this.#options = options;
    this.#common = common;
  }

  readonly stageFor = async (drill: Needs): Promise<Stage> => {
    const { needs, needsNewStack = false, cache = 'sentinel', durability = 'synced' } = drill;
    const { production = false, hasDiskFaults = false } = this.#options;
    const madeFor = stackKeyOf(drill);
    const isReusable = !needsNewStack && this.#isIntact && this.#madeFor === madeFor;
    if (this.#stage !== undefined && isReusable) return this.#stage;
    await this.end();
    const { note, signal } = this.#common;
    const settings = { HOLDFAST_MYSQL_DURABILITY: durability, ...this.#options.settings };
    this.#own = await OwnStack.create(
      { needs, cache, production, hasDiskFaults, settings },
      (line) => note(`  | ${line}`),
    );
    note(`Starting a stack in ${this.#own.dataDir} …`);
    // Treat the stack as failed until it has started, so that a failed start keeps its logs.
    this.#isIntact = false;
    this.#stage = { ...this.#common, own: this.#own, stack: await this.#own.start(signal) };
    if (this.#own.latency !== null) await applyConditions(this.#stage, this.#own.latency);
    this.#madeFor = madeFor;
    this.#isIntact = true;
    return this.#stage;
  };

  readonly record = (hasPassed: boolean): void => {
    this.#isIntact &&= hasPassed;
  };

  readonly end = async (): Promise<void> => {
    const own = this.#own;
    this.#own = undefined;
    this.#stage = undefined;
    await own?.end();
    if (this.#isIntact) own?.remove();
    else if (own !== undefined) this.#common.note(`The data and logs are kept in ${own.dataDir}.`);
  };
}
