import { furtherShards } from '../../../common/deployment/shard-names.ts';
import { withShard } from '../../../common/errors/hints.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { plainProgress, type Progress } from '../../../common/terminal/progress.ts';
import type { StackStatus, ShardView } from '../../status/view.ts';
import { usesLowerCaseNames } from '../mysql/name-case.ts';
import type { LocalConfig } from '../stack/config.ts';
import type { Host } from '../stack/host.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import type { UpgradeRecord } from '../upgrade/record.ts';
import { shardConfig } from './config.ts';
import { shardDirectory, storedShards } from './paths.ts';
import { shardView } from './status.ts';

type Report = (step: string) => void;

export interface BringUp {
  /** The absolute path of the stack's data directory. */
  readonly dataDir: string;
  readonly config: LocalConfig;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /**
   * The record of shard 0's completed MySQL upgrade. A new shard copies this record in order to run
   * the same MySQL release series as shard 0, even if the mysqld on PATH belongs to another series.
   */
  readonly inherited?: UpgradeRecord | undefined;
  /** For a new shard: whether shard 0 has `lower_case_table_names = 1`. */
  readonly lowerCaseNames?: boolean;
}

/** The interface through which shard 0 controls an additional shard's processes. */
interface Stack extends Pick<Host, 'dataDir' | 'status'> {
  readonly host: Host;
  readonly servesSql: boolean;
  readonly isReady: boolean;
  readonly ready: () => void;
  readonly reconfigure: (config: LocalConfig, report: Report) => Promise<number>;
  readonly stop: (onStop: () => void) => Promise<void>;
}

/**
 * The additional shards of an installation. Each is a database-only stack that this process
 * supervises.
 */
export class ShardStacks {
  readonly #dataDir: string;
  readonly #bringUp: (options: BringUp) => Promise<Stack>;
  readonly #signal: AbortSignal;
  readonly #stacks = new Map<number, Stack>();
  #starting: Promise<unknown> = Promise.resolve();

  /** @param signal aborts when the installation stops */
  constructor(dataDir: string, bringUp: (options: BringUp) => Promise<Stack>, signal: AbortSignal) {
    this.#dataDir = dataDir;
    this.#bringUp = bringUp;
    this.#signal = signal;
  }

  stack(shard: number): Stack | undefined {
    return this.#stacks.get(shard);
  }

  /** Starts the processes of a shard. */
  async start(parts: StackDependencies, shard: number, report: Report): Promise<void> {
    this.#signal.throwIfAborted();
    const isNew = shard >= storedShards(this.#dataDir);
    const starting = this.#bringUp({
      dataDir: shardDirectory(this.#dataDir, shard),
      config: shardConfig(parts, shard),
      progress: plainProgress((line) => report(`shard ${shard}: ${line}`)),
      signal: this.#signal,
      lowerCaseNames: usesLowerCaseNames(parts),
      inherited: isNew && parts.upgrade?.isFinished === true ? parts.upgrade : undefined,
    }).then((stack) => this.#stacks.set(shard, stack));
    this.#starting = starting.catch(() => undefined);
    await starting;
  }

  /**
   * Rolls the settings of shard 0 out to the others, one shard at a time.
   * @returns the number of processes that changed
   */
  async reload(parts: StackDependencies, report: Report): Promise<number> {
    let count = 0;
    for (const [shard, stack] of this.#stacks) {
      count += await stack
        .reconfigure(shardConfig(parts, shard), (step) => report(`shard ${shard}: ${step}`))
        .catch((error: unknown) => {
          if (error instanceof Problem)
            error.message = `Shard ${shard}: ${withShard(error.message, shard)}`;
          throw error;
        });
    }
    return count;
  }

  /** A status summary of each shard, or undefined if there is only one shard. */
  async views(first: Promise<StackStatus>): Promise<readonly ShardView[] | undefined> {
    const count = storedShards(this.#dataDir);
    if (count === 1) return undefined;
    const statuses = await Promise.all([
      first,
      ...furtherShards(count).map(async (shard) => await this.#stacks.get(shard)?.status()),
    ]);
    return statuses.map((one, shard) =>
      shardView(shard, shardDirectory(this.#dataDir, shard), one),
    );
  }

  /**
   * Stops all additional shards. Call it after the signal has aborted. A second call waits for the
   * same shutdown.
   */
  async stop(): Promise<void> {
    await this.#starting;
    await Promise.all([...this.#stacks.values()].map((stack) => stack.stop(() => {})));
  }
}
