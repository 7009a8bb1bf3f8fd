/*
 * The names and locations of shards, which are separate MySQL clusters. Shard 0 uses the
 * installation's own names, and the others add a suffix.
 */

/** The numbers of all shards but shard 0. */
export const furtherShards = (count: number): readonly number[] =>
  Array.from({ length: count - 1 }, (_, index) => index + 1);

/**
 * Returns a shard's backup repository. Additional shards use subdirectories of shard 0's
 * repository, which restic ignores.
 */
export const shardRepository = (repository: string, shard: number): string =>
  shard === 0 ? repository : `${repository.replace(/\/+$/, '')}/shard-${shard}`;

/** Each shard has a namespace of its own, in which all objects have their usual names. */
export const shardNamespace = (namespace: string, shard: number): string =>
  shard === 0 ? namespace : `${namespace}-shard-${shard}`;

/** Labels every object of an additional shard with the namespace of its installation. */
export const SHARD_OF_LABEL = 'holdfast/shard-of';

/** The Secret in the installation's namespace that holds an additional shard's passwords and CA. */
export const shardSecret = (shard: number): string => `holdfast-shard-${shard}`;

/**
 * The ConfigMap in which the maintenance reconciler reports its progress in adding shards. Its keys
 * include the shard count, because pods can be configured with different counts during a rollout.
 */
export const SHARDS_CONFIG_MAP = 'holdfast-shards';
/**
 * The ConfigMap key that describes the pending or failing step toward this shard count. Its value
 * is empty if there is none.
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
