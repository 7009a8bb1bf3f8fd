import type { OperatorResponse, OperatorCommand } from '../../common/deployment/operator-api.ts';
import type { Store } from '../../common/deployment/store.ts';
import type { MemberProgress } from '../../common/health/member-progress.ts';
import type { Logins } from '../../data/migrate/state.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { Databases } from './databases/adapter.ts';
import type { Tiers } from './scale/tiers.ts';
import type { Shards } from './shards/adapter.ts';

/**
 * The platform adapter for maintenance operations on one shard. Every change must be idempotent,
 * because the reconciler retries interrupted steps.
 */
export interface Installation {
  /**
   * Returns the current state of the MySQL cluster and the processes. Polled twice a second during
   * an operation.
   */
  readonly observe: () => Promise<Observation>;
  /** Counts the shards, including one that is still being added. Only valid on shard 0. */
  readonly shardCount: () => Promise<number>;
  /** Returns the adapter for another shard. Only valid on shard 0. */
  readonly shard: (shard: number) => Installation;
  /** The stored passwords. A process that starts after a write uses the new values. */
  readonly secrets: Store<Secrets>;
  /**
   * Stores the credentials for an online migration's source server, and an `assignment` that names
   * the destination shard. All shards share this store. While `assignment` is set, the platform
   * runs the process that copies and replicates the source's data.
   */
  readonly migration: Store<Logins>;
  /**
   * Sends a command to the operator.
   * @throws Problem when the operator rejects it
   */
  readonly sendToOperator: (command: OperatorCommand) => Promise<OperatorResponse>;
  /**
   * Runs a statement on the primary, with the privileges to alter every account and to read every
   * stored object.
   * @returns the first column, as text
   */
  readonly sql: (statement: string, timeoutMs: number) => Promise<readonly string[]>;
  /** Sends commands to every Redis server, or every Sentinel, with the stored password. */
  readonly redis: (kind: 'redis' | 'sentinel', commands: readonly string[]) => Promise<void>;
  /**
   * Lists the processes or workloads that hold a copy of this shard's passwords, in restart order.
   */
  readonly clients: () => Promise<readonly Unit[]>;
  /**
   * Restarts one of {@link clients}, and resolves when that client uses the stored passwords and
   * shard list. The restart is skipped if the client can reload the passwords and shard list while
   * running.
   * @param token an idempotency key: a retry with the same token need not restart the client again
   */
  readonly restart: (client: Unit, token: string) => Promise<void>;
  /** Drains a member, and resolves when its mysqld has stopped. It stays stopped until it is resumed. */
  readonly pauseMember: (member: string) => Promise<void>;
  /**
   * Takes a full backup and verifies it.
   * @returns a summary
   */
  readonly backUp: () => Promise<string>;
  readonly releases: Releases;
  readonly databases: Databases;
  /** Scales the Koa, nginx, Redis and Sentinel tiers. Only valid on shard 0. */
  readonly tiers: Tiers;
  /** Adds shards. Only valid on shard 0. */
  readonly shards: Shards;
}

export type Secrets = Readonly<Record<string, string>>;

/** A process, a pod or a workload. */
export interface Unit {
  readonly name: string;
  /** The component type as shown in the status, such as `web`. */
  readonly kind: string;
}

export interface ObservedProcess extends Unit {
  /** `running`, or the state that the process is in instead. */
  readonly state: string;
  /** Why the process keeps failing, phrased to follow its name in a sentence. */
  readonly problem?: string | undefined;
  /** Set while a member's mysqld is starting or shutting down. */
  readonly progress?: MemberProgress;
  readonly isPaused?: true;
}

/** The part of the status that operations need. */
export interface Observation {
  /** The operator's status; null while the operator does not respond. */
  readonly operator: OperatorView | null;
  /**
   * The backup process's status. Undefined if backups are disabled; null while the process is not
   * running.
   */
  readonly backup?: object | null | undefined;
  readonly processes: readonly ObservedProcess[];
}

/** A MySQL installation on this machine, or an image on Kubernetes. */
export interface Release {
  /** The MySQL version, such as `9.7.4`. */
  readonly version: string;
  /** The path of mysqld on a local stack, or the container image on Kubernetes. */
  readonly name: string;
  /** Platform-specific data for running this release. Must be JSON-serializable. */
  readonly programs?: unknown;
}

/**
 * The record of a MySQL upgrade in progress. If the operation stops after upgrading only the
 * replicas, the record remains, so that the upgrade can be resumed or rolled back.
 */
export interface Upgrade {
  /** The version that all members ran before the upgrade. */
  readonly from: string;
  readonly to: Release;
  /**
   * The members that are configured to use the new release, whether or not they have restarted yet.
   */
  readonly assigned: readonly string[];
}

/** Controls which MySQL release each member runs. */
export interface Releases {
  /**
   * Reads the MySQL upgrade in progress.
   * @returns undefined when no upgrade has begun
   */
  readonly pending: () => Promise<Upgrade | undefined>;
  /** Records the start of an upgrade, without changing any member. */
  readonly begin: (from: string, to: Release) => Promise<void>;
  /** Restarts a member with the new release. Does not wait for it to come up. */
  readonly upgrade: (member: string) => Promise<void>;
  /** Restarts a member with the old release, which refuses to start on upgraded data. */
  readonly revert: (member: string) => Promise<void>;
  /** Instructs a member that fails to start to move its data directory aside. */
  readonly setDataAside: (member: string) => Promise<void>;
  /** Makes the new release the default for the installation, including its backups. */
  readonly finish: () => Promise<void>;
  /** Describes the manual steps that remain after {@link finish}. */
  readonly followUp: (to: Release) => string;
  /**
   * Deletes the record of a rolled-back upgrade, once no member is configured for the new release.
   */
  readonly abandon: () => Promise<void>;
}

/**
 * The marker file in a member's directory that permits upgrading the data to a newer MySQL: see
 * `common/servers/mysql/files.sh`.
 */
export const PERMIT_FILE = 'upgrade';
/** The marker file that makes `common/servers/mysql/damage.sh` move a member's data aside. */
export const SET_ASIDE_FILE = 'set-aside';
