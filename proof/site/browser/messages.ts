import type { Details, News, Order } from '../../../dashboard/protocol.ts';
import type { Start } from '../start.ts';

/** What the page asks of the simulation. Each question gets one answer. */
export type WorkerRequest =
  /** Begins anew; a string is the name of a scenario. */
  | { readonly do: 'begin'; readonly start: Start | string }
  /** To a simulated time, ms. */
  | { readonly do: 'go'; readonly to: number }
  | { readonly do: 'step'; readonly way: 'on' | 'back' }
  | { readonly do: 'obey'; readonly order: Exclude<Order, { do: 'load' }> }
  | { readonly do: 'details'; readonly part: string };

/** How things are after a question. */
export interface WorkerResponse {
  /** Simulated time, ms. */
  readonly now: number;
  readonly news: readonly News[];
  /** Leads here again. */
  readonly start: Start;
  /** The last line of the history. */
  readonly line: string;
  /** What the scenario says now; null: nothing yet, or there is none. */
  readonly sentence: { readonly title: string; readonly text: string } | null;
  /** How many sentences have come, and how many there are. */
  readonly told: number;
  readonly toTell: number;
  /** Why the simulation has ended: a check has failed. */
  readonly broken?: string;
  /** Why an order was not carried out. */
  readonly why?: string;
  readonly details?: Details;
}
