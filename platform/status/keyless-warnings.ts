import type { OperatorView } from '../../operator/view.ts';
import type { ShardView } from './view.ts';

interface Warning {
  readonly reason: string;
  readonly remedy: string;
}

const warningsOf = (tables: OperatorView['keylessTables'], where: string): readonly Warning[] =>
  (tables ?? []).map(({ table, rows, statement }) => ({
    reason:
      `The table ${table}${where} has about ${rows.toLocaleString('en-US')} rows and no primary ` +
      'key, so updates and deletes in it can cause replication lag.',
    remedy:
      'Make unique columns its primary key, or add an AUTO_INCREMENT key, with which each insert ' +
      'into this table changes LAST_INSERT_ID(). This SQL adds one, and blocks writes to the ' +
      `table while it runs: ${statement}`,
  }));

/** Returns a warning for each large table without a primary key, on any shard. */
export const keylessWarnings = (
  operator: OperatorView | null,
  shards: readonly ShardView[] = [],
): readonly Warning[] => [
  ...warningsOf(operator?.keylessTables, ''),
  ...shards
    .slice(1)
    .flatMap(({ shard, keylessTables }) => warningsOf(keylessTables, ` on shard ${shard}`)),
];
