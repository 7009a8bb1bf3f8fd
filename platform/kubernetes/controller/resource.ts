import type { V1Condition } from '@kubernetes/client-node';
import type { Meta } from '../../../common/kubernetes-client/resources.ts';

/** The spec of a Holdfast resource: the settings of `holdfast.yaml`, and the chart's version. */
export interface Spec {
  readonly version?: string;
  readonly [setting: string]: unknown;
}

export interface Condition extends Omit<V1Condition, 'lastTransitionTime'> {
  readonly lastTransitionTime: string;
}

export interface Status {
  readonly observedGeneration: number;
  readonly conditions: readonly Condition[];
  /** The primary of shard 0. */
  readonly primary?: string;
  /** The ready MySQL members of all shards, such as `2/3`. */
  readonly members: string;
  /** When the latest verified full backup was taken. With shards, the oldest of these times. */
  readonly lastBackup?: string;
  /** The latest period to which every shard can be restored, in RFC 3339. */
  readonly restorable?: { readonly from: string; readonly until: string };
}

export interface Resource {
  readonly metadata: Meta & { readonly namespace: string; readonly generation: number };
  readonly spec?: Spec;
  readonly status?: Partial<Status>;
}

/** Why the spec is not, or not yet, in effect. */
export interface Obstacle {
  /** `refused` needs an administrator, and `waiting` ends by itself. */
  readonly kind: 'refused' | 'waiting' | 'suspended';
  /** The reason of the conditions, in CamelCase. */
  readonly reason: string;
  readonly message: string;
}

export const refused = (reason: string, problems: readonly string[]): Obstacle => ({
  kind: 'refused',
  reason,
  message: problems.join('\n'),
});

export const waiting = (reason: string, message: string): Obstacle => ({
  kind: 'waiting',
  reason,
  message,
});
