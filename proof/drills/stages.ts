import { needsApi } from '../../common/deployment/database-only.ts';
import { Problem } from '../../common/errors/problem.ts';
import { applyConditions } from './production/conditions.ts';
import type { Ground, Scenario, Stage } from './scenario.ts';
import { OwnStack } from './stack/own.ts';
import { Stack } from './stack/stack.ts';

/** What every stage has. */
export type Common = Pick<Ground, 'now' | 'signal' | 'note' | 'recording'>;

/** What a stack is asked for. */
export type Needs = Pick<Scenario, 'name' | 'needs' | 'cache' | 'durability'>;

/** Stacks for drills, one after the other. */
export interface Stages<S extends Ground = Stage> {
  /** A stack for the next drill. @throws Problem when the drill cannot take place there */
  readonly stageFor: (needs: Needs) => Promise<S>;
  /** Tells how the last drill went. */
  readonly went: (how: 'well' | 'badly') => void;
  /** Stops every stack that was started here. It must be called. */
  readonly end: () => Promise<void>;
}

/** A drill would report the rows of all shards but shard 0 as lost, and leave them behind. */
export const refusalOfShards = (count: number, remedy: string): Problem =>
  new Problem(
    `Drills verify one MySQL cluster, and this installation has ${count} shards. ${remedy}`,
    { code: 'OPERATION_REFUSED' },
  );

/** The stack that runs already. It is left running. */
export const runningStages = (dataDir: string, common: Common): Stages => ({
  stageFor: async ({ name, needs, cache, durability }) => {
    if (needs !== 'any stack' || cache !== undefined || durability !== undefined) {
      throw new Problem(`${name} requires its own stack: omit --here.`);
    }
    const stack = await Stack.find(dataDir);
    const { databaseOnly, shards } = await stack.status();
    if (databaseOnly === true) throw needsApi(`The drill ${name}`);
    if (shards !== undefined) throw refusalOfShards(shards.length, 'Omit --here.');
    return { ...common, own: null, stack };
  },
  went: () => undefined,
  end: () => Promise.resolve(),
});

/**
 * Stacks that are started for the drills. One stack serves for all drills that need the same.
 * After a drill that went badly the next one gets a new stack, and the data of the old one is
 * kept.
 */
export class OwnStages implements Stages {
  readonly #common: Common;
  readonly #production: boolean;
  #own: OwnStack | undefined;
  #stage: Stage | undefined;
  #madeFor = '';
  #isGood = true;

  constructor(common: Common, { production = false }: { readonly production?: boolean } = {}) {
    this.#production = production;
    this.#common = common;
  }

  readonly stageFor = async ({
    needs,
    cache = 'sentinel',
    durability = 'synced',
  }: Needs): Promise<Stage> => {
    const production = this.#production;
    const madeFor = `${['links', 'disks', 'clocks', 'virtual IP'].includes(needs) ? needs : ''} ${cache} ${durability}`;
    if (this.#stage !== undefined && this.#isGood && this.#madeFor === madeFor) return this.#stage;
    await this.end();
    const { note, signal } = this.#common;
    const settings = { HOLDFAST_MYSQL_DURABILITY: durability };
    this.#own = await OwnStack.create({ needs, cache, production, settings }, (line) =>
      note(`  | ${line}`),
    );
    note(`Starting a stack in ${this.#own.dataDir} …`);
    // Until it runs.
    this.#isGood = false;
    this.#stage = { ...this.#common, own: this.#own, stack: await this.#own.start(signal) };
    if (this.#own.latency !== null) await applyConditions(this.#stage, this.#own.latency);
    this.#madeFor = madeFor;
    this.#isGood = true;
    return this.#stage;
  };

  readonly went = (how: 'well' | 'badly'): void => {
    this.#isGood &&= how === 'well';
  };

  readonly end = async (): Promise<void> => {
    const own = this.#own;
    this.#own = undefined;
    this.#stage = undefined;
    await own?.end();
    if (this.#isGood) own?.remove();
    else if (own !== undefined) this.#common.note(`The data and logs are kept in ${own.dataDir}.`);
  };
}
