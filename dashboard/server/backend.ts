import type { Details, DashboardEvent, FaultCommand, Mode, DashboardCommand } from '../protocol.ts';
import type { Records } from './records.ts';

/** The dashboard's backend: a live stack or a recording. */
export interface Backend {
  /** Omitted for drills and recordings. */
  readonly mode?: Mode;
  /** Omitted for drills and recordings. */
  readonly records?: Records;
  /**
   * Subscribes a viewer to events.
   * @returns the initial events, a function that unsubscribes, and optionally the backend's clock,
   * which defaults to `Date.now`
   */
  readonly join: (
    tell: (news: DashboardEvent) => void,
    hasKey: boolean,
  ) => {
    readonly news: readonly DashboardEvent[];
    readonly leave: () => void;
    readonly now?: () => number;
  };
  /**
   * Executes a command.
   * @returns undefined on success, an error message, or the faults that the user must confirm first
   */
  readonly perform: (
    command: DashboardCommand,
  ) => Promise<string | readonly FaultCommand[] | undefined>;
  /**
   * Returns the details of a component.
   * @returns undefined for an unknown component
   */
  readonly details: (part: string, shard: number) => Promise<Details | undefined>;
}
