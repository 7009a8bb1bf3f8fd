import { databases } from './databases/operation.ts';
import { migrate } from './migrate/operation.ts';
import type { Operation } from './operation.ts';
import { passwords } from './passwords/operation.ts';
import { pause } from './pause/operation.ts';
import { scale } from './scale/operation.ts';
import { addShards } from './shards/operation.ts';
import { rollback, upgrade } from './upgrade/operation.ts';

/** All operations, by the kind of their request. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  upgrade,
  rollback,
  passwords,
  pause,
  scale,
  shards: addShards,
  databases,
  migrate,
};
