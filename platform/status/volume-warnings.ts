import type { OperatorView } from '../../operator/view.ts';
import type { ShardView } from './view.ts';

export interface VolumeWarning {
  readonly reason: string;
  readonly remedy: string;
}

/** The warnings about the volumes of one operator's members. */
export const volumeWarningsOf = (operator?: OperatorView | null): readonly VolumeWarning[] =>
  (operator?.members ?? []).flatMap(({ volume }) => volume?.warning ?? []);

/** Returns a warning for each member that is low on space, on any shard. */
export const volumeWarnings = (
  operator: OperatorView | null,
  shards: readonly ShardView[] = [],
): readonly VolumeWarning[] => [
  ...volumeWarningsOf(operator),
  ...shards
    .slice(1)
    .flatMap(({ shard, volumeWarnings: warnings = [] }) =>
      warnings.map(({ reason, remedy }) => ({ reason: `Shard ${shard}: ${reason}`, remedy })),
    ),
];
