import type { Migration } from '../common/mysql-client/index.ts';
import { SCHEMA_UPGRADE } from '../common/upgrades/service-schema.ts';
import { TRIGGERS_PROCEDURE } from './cache/coverage.ts';
import { FEED_TABLE } from './cache/feed-table.ts';
import * as resources from './resources.ts';

/** All of the service's migrations, in order. */
export const MIGRATIONS: readonly Migration[] = [
  { name: 'feed-1', statements: [FEED_TABLE] },
  { name: 'feed-2', statements: [TRIGGERS_PROCEDURE] },
  ...Object.values(resources).map(({ resource }) => resource.migration),
  SCHEMA_UPGRADE,
];
