import type { OperatorResponse, Order } from '../common/deployment/operator-api.ts';
import type { Store } from '../common/deployment/store.ts';
import type { Logins } from '../migrate/state.ts';
import type { OperatorView } from '../operator/view.ts';
import type { Databases } from './databases/home.ts';
import type { Tiers } from './scale/tiers.ts';
import type { Shards } from './shards/shards.ts';

/**
 * What maintenance operations need from a platform, for one shard. Every change is idempotent, since
 * the reconciler repeats a step that was interrupted.
 */
export interface Installation {
  /** Polled twice a second during an operation. */
  readonly observe: () => Promise<Observation>;
  /** Including a shard that is still being added. Call it on shard 0. */
  readonly shardCount: () => Promise<number>;
  /** Call it on shard 0. */
  readonly shard: (shard: number) => Installation;
  /** A process that starts after a write gets the new values. */
  readonly secrets: Store<Secrets>;
  /** The same for all shards. The platform runs the follower while it has an assignment. */
  readonly migration: Store<Logins>;
  /** @throws Problem when the operator refuses */
  readonly tellOperator: (order: Order) => Promise<OperatorResponse>;
  /**
   * Runs a statement on the primary, with the privileges to alter every account and to read every
   * stored object.
   * @returns the first column, as text
   */
  readonly sql: (statement: string, timeoutMs: number) => Promise<readonly string[]>;
  /** Sends commands to every Redis server, or every Sentinel, with the stored password. */
  readonly redis: (kind: 'redis' | 'sentinel', commands: readonly string[]) => Promise<void>;
  /** Whatever holds a copy of this shard's passwords, in the order in which to restart it. */
  readonly clients: () => Promise<readonly Unit[]>;
  /**
   * Resolves when one of {@link clients} uses the stored passwords and shards. One that can reload
   * them keeps running.
   * @param token is the same when a call is repeated, which then need not restart anything
   */
  readonly restart: (client: Unit, token: string) => Promise<void>;
  /**
   * Takes a full backup and verifies it.
   * @returns a summary
   */
  readonly backUp: () => Promise<string>;
  readonly releases: Releases;
  readonly databases: Databases;
  /** Use it on shard 0. */
  readonly tiers: Tiers;
  /** Use it on shard 0. */
  readonly shards: Shards;
}

export type Secrets = Readonly<Record<string, string>>;

/** A process, a pod or a workload. */
export interface Unit {
  readonly name: string;
  /** As in the status, such as `web`. */
  readonly kind: string;
}

export interface ObservedProcess extends Unit {
  /** `running`, or why it is not. */
  readonly state: string;
  /** Why it keeps failing, to follow its name. */
  readonly problem?: string | undefined;
}

/** The part of the status that operations need. */
export interface Observation {
  /** Null while it does not respond. */
  readonly operator: OperatorView | null;
  /** Undefined without backups; null while their process is not running. */
  readonly backup?: object | null | undefined;
  readonly processes: readonly ObservedProcess[];
}

/** A MySQL installation on this machine, or an image on Kubernetes. */
export interface Release {
  /** Such as `9.7.4`. */
  readonly version: string;
  /** The path of mysqld, or the image. */
  readonly name: string;
  /** What else the platform needs to run it, as JSON. */
  readonly programs?: unknown;
}

/** An upgrade that has begun. It outlasts an operation that stops before the switchover. */
export interface Upgrade {
  /** The version that all members had. */
  readonly from: string;
  readonly to: Release;
  /** The members that start with the new release, whether or not they have done so yet. */
  readonly assigned: readonly string[];
}

/** Which release of MySQL each member runs. */
export interface Releases {
  /** @returns undefined when no upgrade has begun */
  readonly pending: () => Promise<Upgrade | undefined>;
  /** Records an upgrade. No member changes. */
  readonly begin: (from: string, to: Release) => Promise<void>;
  /** Stops a member, and has it start with the new release. Does not wait for that start. */
  readonly upgrade: (member: string) => Promise<void>;
  /** The same with the old release, which refuses upgraded data. */
  readonly revert: (member: string) => Promise<void>;
  /** Has a member that fails to start set its data aside. */
  readonly setDataAside: (member: string) => Promise<void>;
  /** Makes the new release that of the installation, with its backups. */
  readonly finish: () => Promise<void>;
  /** What is left for the administrator to do after {@link finish}. */
  readonly followUp: (to: Release) => string;
  /** Forgets an upgrade to which no member is assigned. */
  readonly abandon: () => Promise<void>;
}

/** The file in a member's directory that lets it upgrade its data: see `servers/mysql/files.sh`. */
export const PERMIT_FILE = 'upgrade';
/** The request of `servers/mysql/damage.sh`. */
export const SET_ASIDE_FILE = 'set-aside';
