import type { Shards } from '../../maintenance/shards/adapter.ts';
import type { StackStatus } from '../../status/view.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import type { StackDependencies } from './specs/dependencies.ts';

/** The interface of a started stack that the local maintenance adapter uses. */
export interface Host {
  readonly dataDir: string;
  readonly supervisor: Supervisor;
  /** The configuration, secrets and programs with which the processes were last configured. */
  readonly parts: () => StackDependencies;
  readonly commit: (parts: StackDependencies) => void;
  readonly status: () => Promise<StackStatus>;
  /** Returns an additional shard, or undefined until it has started. */
  readonly shard: (shard: number) => Host | undefined;
  readonly shards: Shards;
  readonly signal: AbortSignal;
}
