import { Router } from '@koa/router';
import {
  ConfigError,
  type Variables,
  integer,
  readConfig,
} from '../../common/config/environment.ts';
import { MAX_ADDRESSABLE_SHARDS } from '../../common/config/shard-access.ts';
import type { Api, Routes } from '../http/app.ts';
import { resource as property } from '../property/fields-and-order.ts';
import type { Resource } from '../resource/resource.ts';

/* The `property` resource spans all shards. Every other resource is placed on a single shard. */

const WANTED = {
  variable: 'MYSQL_SHARDS_WANTED',
  parse: integer({ min: 1, max: MAX_ADDRESSABLE_SHARDS }),
  fallback: 1,
  meaning: 'number of shards once those that are being added have joined',
} as const;

export const isPlaced = ({ name }: Resource): boolean => name !== property.name;

/** The shard that stores all rows of a single-shard resource. */
export const homeOf = ({ shard = 0 }: Resource): number => shard;

/** The resources that have rows on a shard. */
export const resourcesOn = (shard: number, all: readonly Routes[]): readonly Resource[] =>
  all.map(({ resource }) => resource).filter((one) => !isPlaced(one) || homeOf(one) === shard);

/**
 * Validates the `shard` option of each resource.
 * @param shards the number of shards that this process knows
 * @throws ConfigError if a resource names a shard that does not exist, or sets `shard` although its
 * rows span all shards
 */
export function checkPlacements(all: readonly Routes[], shards: number, env: Variables): void {
  const count = Math.max(shards, readConfig({ wanted: WANTED }, env).wanted);
  const known = count === 1 ? 'only shard 0' : `the shards 0 to ${count - 1}`;
  const problems = all.flatMap(({ resource }) => {
    const { name, shard } = resource;
    if (shard === undefined) return [];
    if (!isPlaced(resource))
      return [`Resource ${name} has rows on all shards. Remove "shard" from its definition.`];
    if (shard < count) return [];
    return [
      `Resource ${name} is placed on shard ${shard}, but the installation has ${known}. ` +
        `Set mysql.shards to ${shard + 1}, or change "shard" in its definition.`,
    ];
  });
  if (problems.length > 0) throw new ConfigError(problems);
}

/**
 * Returns a function that maps a request path to the single-shard resource that serves the path, if
 * any.
 */
export function placedByPath(all: readonly Routes[]): (path: string) => Resource | undefined {
  const layers = all
    .filter(({ resource }) => isPlaced(resource))
    .flatMap((routes) => {
      // Register the resource's routes on a throwaway router, which only matches paths and never
      // runs a handler. Comparing path prefixes would miss custom routes that do not begin with the
      // resource's path.
      const router = new Router({ strict: true, sensitive: true });
      routes.add(router, {} as Api);
      return router.stack.map((layer) => ({ layer, resource: routes.resource }));
    });
  return (path) => layers.find(({ layer }) => layer.match(path))?.resource;
}
