/* Where the shards of an installation are. Shard 0 is the installation itself. */

/** The numbers of all shards but shard 0. */
export const furtherShards = (count: number): readonly number[] =>
  Array.from({ length: count - 1 }, (_, index) => index + 1);

/** A shard's own backup repository. restic ignores further directories in that of shard 0. */
export const shardRepository = (repository: string, shard: number): string =>
  shard === 0 ? repository : `${repository.replace(/\/+$/, '')}/shard-${shard}`;

/** Each shard has a namespace of its own, in which all objects have their usual names. */
export const shardNamespace = (namespace: string, shard: number): string =>
  shard === 0 ? namespace : `${namespace}-shard-${shard}`;

/** On all objects of a further shard: the namespace of its installation. */
export const SHARD_OF_LABEL = 'holdfast/shard-of';

/** The Secret in the installation's namespace with the passwords and the CA of a further shard. */
export const shardSecret = (shard: number): string => `holdfast-shard-${shard}`;

/**
 * The ConfigMap in which the reconciler reports on the shards. Its keys contain the number of
 * shards that a pod knows, because that differs during a rollout.
 */
export const SHARDS_CONFIG_MAP = 'holdfast-shards';
/** What is awaited or what fails; empty when nothing is. */
export const pendingKey = (shards: number): string => `pending-${shards}`;
/** Exists once these shards have all been in use. */
export const joinedKey = (shards: number): string => `joined-${shards}`;

/** The variable with the number of shards, in each container that connects to all of them. */
export const SHARDS_VARIABLE = 'MYSQL_SHARDS';

/** What {@link shardsKnownTo} reads of a pod. */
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
