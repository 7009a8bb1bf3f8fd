import type { Durability } from '../common/mysql/durability.ts';
import { type Where, UsageError } from '../common/terminal/command.ts';
import type { ClusterOptions } from './kubernetes/cluster.ts';
import { COMMANDS, type CommandName } from './kubernetes/commands.ts';

/** Options of all commands that run drills. */
interface SharedOptions extends Where {
  /** A multiplier for all timing limits. */
  readonly slack: number;
  /** Directory for reports and histories. */
  readonly out: string;
  /** Writes the results to standard output as JSON, and all else to standard error. */
  readonly json?: boolean;
  /** The comma-separated nginx URLs on Kubernetes, ordered by node name. */
  readonly url: string;
}

export interface DrillOptions extends SharedOptions {
  readonly runs: number;
  /** The stack's `mysql.durability`. The mode `received` has its own list of drills. */
  readonly durability?: Durability;
  /** A multiplier for the clients' pauses, which reduces the load. */
  readonly slowdown?: number;
  /** The duration of the `cpu-shortage` drills. */
  readonly minutes?: number;
  /** If false, durations are reported but not checked. */
  readonly timeLimits?: boolean;
  /** Uses the running local stack instead of starting a temporary one. */
  readonly here?: boolean;
  /** Emulates production conditions on a temporary stack. */
  readonly production?: boolean;
}

export interface ChaosOptions extends SharedOptions {
  readonly minutes: number;
  readonly seed: number;
  /** Runs only the round with this number. */
  readonly round?: number;
  /** Runs this many rounds, regardless of `minutes`. */
  readonly rounds?: number;
  /** Starts no web stack, and injects only generated faults. */
  readonly sqlOnly?: boolean;
  /** Like `sqlOnly`, with a standby site and a reader. */
  readonly sites?: boolean;
  /** Emulates production conditions. */
  readonly production?: boolean;
}

/**
 * Builds the options for drills on a Kubernetes installation.
 * @param env supplies the commands for faults that kubectl cannot inject, such as
 * HOLDFAST_NODE_KILL
 * @throws UsageError if `url` is invalid
 */
export function clusterIn(
  { namespace, url }: Pick<SharedOptions, 'namespace' | 'url'>,
  env: NodeJS.ProcessEnv,
): ClusterOptions {
  const urls = url.split(',').map((part) => {
    const parsed = URL.parse(part.trim());
    if (parsed?.protocol === 'http:') return parsed.origin;
    const wanted = 'URLs such as http://127.0.0.1:8000, separated by commas';
    throw new UsageError(`--url requires ${wanted}, not ${JSON.stringify(part)}.`);
  });
  const commands = (Object.keys(COMMANDS) as readonly CommandName[])
    .map((name) => [name, env[COMMANDS[name]] ?? ''] as const)
    .filter(([, command]) => command !== '');
  return { namespace, urls, commands: Object.fromEntries(commands) };
}
