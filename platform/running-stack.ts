import type { Counts, WantedCounts } from '../common/config/sections/counts.ts';
import type { OperatorResponse, OperatorCommand } from '../common/deployment/operator-api.ts';
import type { Store } from '../common/deployment/store.ts';
import type { History, HistoryQuery } from '../common/history/entry.ts';
import type { Cluster } from '../data/import/cluster.ts';
import type { Logins } from '../data/migrate/state.ts';
import type { SessionsView } from './sessions/view.ts';
import type { StatusView } from './status/view.ts';

/**
 * The CLI's interface to a running stack, implemented in local/ and kubernetes/. Each method throws
 * a Problem on failure, or NotRunningError if no stack is running.
 */
export interface RunningStack {
  /**
   * The store of credentials for the external MySQL server that is being migrated. Only shard 0 has
   * it.
   */
  readonly logins: () => Promise<Store<Logins>>;
  readonly status: () => Promise<StatusView>;
  /** The recorded events of all layers and shards. Works while the stack is stopped, too. */
  readonly events: (query: HistoryQuery) => Promise<History>;
  /** Only the `migration` field of the status, for polling. */
  readonly migration: () => Promise<StatusView['migration']>;
  /**
   * The gateways' sessions and the members' lock waits. Call it on shard 0, which has the gateways.
   * A process that does not respond is named in the result, and is no failure.
   * @param shard lists only this shard
   */
  readonly sessions: (shard?: number) => Promise<SessionsView>;
  /** @throws Problem with the operator's message if it refuses the command */
  readonly sendToOperator: (command: OperatorCommand) => Promise<OperatorResponse>;
  /** Lets a paused member start again, without waiting for it. Does nothing if it is not paused. */
  readonly resumeMember: (member: string) => Promise<void>;
  /**
   * Prints the last lines of a log, or all lines since a Unix time in milliseconds.
   * @returns the exit code
   * @throws UsageError that lists the available logs, if none has this name
   */
  readonly logs: (
    name: string | undefined,
    options: { readonly follow?: boolean; readonly since?: number },
  ) => Promise<number>;
  /**
   * Runs an interactive mysql client against the primary.
   * @returns the exit code
   */
  readonly mysql: (options: readonly string[]) => Promise<number>;
  /**
   * The desired number of processes or pods in each tier, and the number of shards if there are
   * several.
   */
  readonly counts: () => Promise<Counts & WantedCounts>;
  /**
   * Asks the maintenance reconciler for new replica or shard counts, and resolves when they are
   * reached.
   */
  readonly scale: (counts: WantedCounts, report: (step: string) => void) => Promise<void>;
  /** Opens access to the members for an import. The caller must close it. */
  readonly cluster: () => Promise<Cluster>;
}
