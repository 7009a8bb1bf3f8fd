import type { Fault } from '../../dashboard/protocol.ts';
import type { Schedule } from './schedule.ts';

/** A user's action on a component, at a simulated time in milliseconds. */
export interface Action {
  readonly at: number;
  readonly do: Fault | 'back';
  readonly part: string;
}

/** All inputs of a simulation. The same inputs produce the same history on any machine. */
export interface Start {
  readonly schedule: Schedule;
  readonly actions: readonly Action[];
  /** The simulated time at which playback starts, in milliseconds. */
  readonly at: number;
  /** Name of the scenario whose text is shown beside the simulation. */
  readonly story?: string;
  /** Set if the operator skips fencing. */
  readonly isUnfenced?: true;
}

/** The default simulation: clients read and write, and only the user injects faults. */
export const CALM: Start = {
  schedule: {
    seed: 1,
    operators: 1,
    lease: false,
    faults: [],
    load: { writers: 6, pauseMs: 100, readers: 20 },
  },
  actions: [],
  // Begin playback at 5 s, when the simulated members have finished starting.
  at: 5000,
};

/**
 * The Unix time (ms) of simulated time 0. It is a midnight, so that displayed times of day equal
 * the elapsed time.
 */
export const MIDNIGHT = new Date(2000, 0, 1).getTime();

/** Encodes a simulation's inputs as a URL fragment. */
export const linkOf = (start: Start): string =>
  `#${btoa(JSON.stringify(start)).replaceAll('=', '')}`;

/**
 * Decodes a URL fragment from {@link linkOf}.
 * @returns undefined if the fragment is empty
 * @throws Error if it is malformed
 */
export function startOf(link: string): Start | undefined {
  if (link.length < 2) return undefined;
  try {
    // Also accept links created by holdfast 0.2.0, in which the `actions` field is named `deeds`.
    const { deeds, ...start } = JSON.parse(atob(link.slice(1))) as Start & {
      readonly deeds?: Start['actions'];
    };
    return deeds === undefined ? start : { ...start, actions: deeds };
  } catch (cause) {
    throw new Error('This link is invalid. Copy the complete link and try again.', { cause });
  }
}
