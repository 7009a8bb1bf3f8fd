import type { Details, DashboardEvent, Order } from '../../dashboard/protocol.ts';
import type { Start } from '../../proof/simulation/start.ts';

/** A request from the page to the simulation worker. Each gets exactly one response. */
export type WorkerRequest =
  /** Starts a new simulation. A string selects a scenario by name. */
  | { readonly do: 'begin'; readonly start: Start | string }
  /** Seeks to a simulated time in milliseconds. */
  | { readonly do: 'go'; readonly to: number }
  | { readonly do: 'step'; readonly way: 'on' | 'back' }
  | { readonly do: 'obey'; readonly order: Exclude<Order, { do: 'load' }> }
  | { readonly do: 'details'; readonly part: string };

/** The simulation's state after a request. */
export interface WorkerResponse {
  /** Simulated time, ms. */
  readonly now: number;
  /** The simulated time until which a failover plays in slow motion. */
  readonly slowUntil: number;
  readonly news: readonly DashboardEvent[];
  /** The inputs that reproduce the current state. */
  readonly start: Start;
  /** The last line of the history. */
  readonly line: string;
  /** The current narration, or null before the first sentence and outside a narrated scenario. */
  readonly sentence: { readonly title: string; readonly text: string } | null;
  /** The number of narration sentences shown so far. `toTell` is their total. */
  readonly told: number;
  readonly toTell: number;
  /** The message of the invariant violation that ended the simulation. */
  readonly broken?: string;
  /** The error message if the command was refused. */
  readonly why?: string;
  readonly details?: Details;
}
