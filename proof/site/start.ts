import type { Fault } from '../../dashboard/protocol.ts';
import type { Schedule } from '../simulation/schedule.ts';

/** Something that a person does to a part, at a simulated time in milliseconds. */
export interface Action {
  readonly at: number;
  readonly do: Fault | 'back';
  readonly part: string;
}

/** All that a history hangs on: the same start gives the same history wherever it runs. */
export interface Start {
  readonly schedule: Schedule;
  readonly actions: readonly Action[];
  /** The moment to begin with, simulated milliseconds. */
  readonly at: number;
  /** Name of the scenario whose text is shown beside the simulation. */
  readonly story?: string;
  /** The operator goes on without its fence. */
  readonly isUnfenced?: true;
}

/** Clients that read and write, and no fault until a person causes one. */
export const CALM: Start = {
  schedule: {
    seed: 1,
    operators: 1,
    lease: false,
    faults: [],
    load: { writers: 6, pauseMs: 100, readers: 20 },
  },
  actions: [],
  // By then the members have started.
  at: 5000,
};

/**
 * Simulated time begins at a midnight, so that a clock on the wall shows how much has passed.
 * Milliseconds since 1970.
 */
export const MIDNIGHT = new Date(2000, 0, 1).getTime();

/** What follows the address of the site, so that it shows a history. */
export const linkOf = (start: Start): string =>
  `#${btoa(JSON.stringify(start)).replaceAll('=', '')}`;

/**
 * The opposite of {@link linkOf}.
 * @returns undefined when there is none
 * @throws Error when it is damaged
 */
export function startOf(link: string): Start | undefined {
  if (link.length < 2) return undefined;
  try {
    // Links of 0.2.0 call the actions `deeds`.
    const { deeds, ...start } = JSON.parse(atob(link.slice(1))) as Start & {
      readonly deeds?: Start['actions'];
    };
    return deeds === undefined ? start : { ...start, actions: deeds };
  } catch (cause) {
    throw new Error('This link is invalid. Copy the complete link and try again.', { cause });
  }
}
