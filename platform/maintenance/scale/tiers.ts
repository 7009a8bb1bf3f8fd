import type { Counts, Tier } from '../../../common/config/sections/counts.ts';
import type { ErrorCode } from '../../../common/errors/codes.ts';

/** The reason why a tier cannot be scaled to the requested count. */
export interface Refusal {
  readonly reason: string;
  readonly code: ErrorCode;
}

/** A process or a pod. */
export interface Replica {
  readonly name: string;
  /** A reader is ready once it runs, because its clone can outlast the operation. */
  readonly state: 'starting' | 'ready' | 'stopping';
  /** The Kubernetes node. Undefined on a local stack, and until the pod is scheduled. */
  readonly node?: string | undefined;
  /** Set if the replica has failed permanently and will not become ready. */
  readonly failure?: Refusal | undefined;
}

export interface ObservedTier {
  /** The desired number of replicas. */
  readonly count: number;
  readonly replicas: readonly Replica[];
  /**
   * If true, replicas are numbered, and scaling down removes the last ones. Otherwise any can be
   * removed.
   */
  readonly isOrdered: boolean;
  /** Whether each replica serves only the clients of its own node. */
  readonly isPerNode?: boolean;
  /** How many replicas may start at once. */
  readonly maxSurge?: number;
  /** Describes work that the platform must still finish after the replicas are ready. */
  readonly pending?: string | undefined;
}

/** The platform adapter for scaling. */
export interface Tiers {
  /**
   * Validates the requested replica counts.
   * @throws Problem when the installation cannot have these counts
   */
  readonly check: (counts: Partial<Counts>) => Promise<void>;
  readonly observe: (tier: Tier) => Promise<ObservedTier>;
  /**
   * Stores the desired number of instances of a tier, such as web or Redis. Starts the missing
   * instances without waiting for them.
   * @param surplus the instances to remove. Ignored if the tier has `isOrdered`, because such a
   * tier always removes its highest-numbered instances.
   */
  readonly setCount: (
    change: { readonly tier: Tier; readonly count: number; readonly surplus: readonly string[] },
    report: (text: string) => void,
  ) => Promise<void>;
  /**
   * After scaling down, routes clients to the remaining replicas, and stops the surplus replicas.
   * Absent if the platform does both automatically.
   */
  readonly route?: (tier: Tier, report: (text: string) => void) => Promise<void>;
  /**
   * Detects changes to the replica counts in the settings. Absent on a platform where settings
   * change only through a command.
   */
  readonly settings?: {
    /**
     * Returns the replica counts that have changed in the settings since `acknowledge` was last
     * called for their tier.
     */
    readonly changed: () => Promise<Partial<Counts>>;
    readonly acknowledge: (tier: Tier, count: number) => Promise<void>;
  };
}
