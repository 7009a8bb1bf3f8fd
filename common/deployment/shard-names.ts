/*
 * The names and locations of shards, which are separate MySQL clusters. Shard 0 uses the
 * installation's own names, and the others add a suffix.
 */

/** The numbers of all shards but shard 0. */
export const furtherShards = (count: number): readonly number[] =>
  Array.from({ length: count - 1 }, (_, index) => index + 1);

/**
 * Returns a shard's backup repository. Additional shards use subdirectories of shard 0's
 * repository. That is safe, because restic ignores those subdirectories.
 */
export const shardRepository = (repository: string, shard: number): string =>
  shard === 0 ? repository : `${repository.replace(/\/+$/, '')}/shard-${shard}`;

/**
 * Returns a shard's Kubernetes namespace. Each shard has its own, so object names are the same in
 * all shards.
 */
export const shardNamespace = (namespace: string, shard: number): string =>
  shard === 0 ? namespace : `${namespace}-shard-${shard}`;

/** Labels every object of an additional shard with the namespace of its installation. */
export const SHARD_OF_LABEL = 'holdfast/shard-of';

/** The Secret in the installation's namespace that holds an additional shard's passwords and CA. */
export const shardSecret = (shard: number): string => `holdfast-shard-${shard}`;

/** The headless Service in the installation's namespace by which a shard's operator finds the gateways. */
export const shardGateways = (shard: number): string => `shard-${shard}-gateways`;

/**
 * The ConfigMap in which the maintenance reconciler reports its progress in adding shards. Each key
 * ends with the requested shard count, as in `pending-3`, because old and new pods can expect
 * different counts during a rollout.
 */
export const SHARDS_CONFIG_MAP = 'holdfast-shards';
/**
 * The ConfigMap key that reports which step of scaling to `shards` shards is pending or failing.
 * The value is empty if no step is.
 */
export const pendingKey = (shards: number): string => `pending-${shards}`;
/** The ConfigMap key that records that the installation has run with this number of shards. */
export const joinedKey = (shards: number): string => `joined-${shards}`;

/** The environment variable with the shard count, set in containers that connect to all shards. */
export const SHARDS_VARIABLE = 'MYSQL_SHARDS';

/** The part of a pod spec that {@link shardsKnownTo} reads. */
export interface WithEnvironment {
  readonly containers?: readonly {
    readonly env?: readonly { readonly name: string; readonly value?: string }[];
  }[];
}

/** How many shards a pod or a pod template is configured for. */
export const shardsKnownTo = ({ containers = [] }: WithEnvironment): number =>
  Math.max(
    1,
    ...containers
      .flatMap(({ env = [] }) => env)
      .filter(({ name }) => name === SHARDS_VARIABLE)
      .map(({ value }) => Number(value)),
  );
