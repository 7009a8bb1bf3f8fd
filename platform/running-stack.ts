import type { OperatorResponse, Order } from '../common/deployment/operator-api.ts';
import type { Store } from '../common/deployment/store.ts';
import type { Counts, WantedCounts } from '../config/sections/counts.ts';
import type { Cluster } from '../import/cluster.ts';
import type { Logins } from '../migrate/state.ts';
import type { StatusView } from './status/view.ts';

/**
 * A stack that runs, wherever that is. Each method throws a Problem that says what is wrong,
 * NotRunningError when there is none.
 */
export interface RunningStack {
  /** The logins of a migration. Call it on shard 0. */
  readonly logins: () => Promise<Store<Logins>>;
  readonly status: () => Promise<StatusView>;
  /** That field of the status alone, for polling. */
  readonly migration: () => Promise<StatusView['migration']>;
  /** @throws Problem with the operator's own words when it refuses */
  readonly tellOperator: (order: Order) => Promise<OperatorResponse>;
  /**
   * Prints the last lines of a log.
   * @returns the exit code
   * @throws UsageError that names all logs when there is none of that name
   */
  readonly logs: (
    name: string | undefined,
    options: { readonly follow?: boolean },
  ) => Promise<number>;
  /** Runs a MySQL client on the primary, on this terminal. @returns the exit code */
  readonly mysql: (options: readonly string[]) => Promise<number>;
  /** How many processes or pods each tier is meant to have, and the shards if there are several. */
  readonly counts: () => Promise<Counts & WantedCounts>;
  /**
   * Requests the given counts from the reconciler, and resolves when the stack has them.
   */
  readonly scale: (counts: WantedCounts, report: (step: string) => void) => Promise<void>;
  /** The members, for an import. The caller closes it. */
  readonly cluster: () => Promise<Cluster>;
}
