import type { ErrorCode } from '../../common/errors/codes.ts';
import type { Counts, Tier } from '../../config/sections/counts.ts';

/** The reason why a tier cannot be scaled to the requested count. */
export interface Refusal {
  readonly reason: string;
  readonly code: ErrorCode;
}

/** A process or a pod. */
export interface Replica {
  readonly name: string;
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
  /** @throws Problem when the installation cannot have these counts */
  readonly check: (counts: Partial<Counts>) => Promise<void>;
  readonly observe: (tier: Tier) => Promise<ObservedTier>;
  /**
   * Stores a count, and starts the missing replicas without waiting for them.
   * @param surplus the replicas to remove, unless the tier is ordered
   */
  readonly setCount: (
    change: { readonly tier: Tier; readonly count: number; readonly surplus: readonly string[] },
    report: (text: string) => void,
  ) => Promise<void>;
  /** Points clients at the remaining replicas, and stops the others. Absent if that is automatic. */
  readonly route?: (report: (text: string) => void) => Promise<void>;
  /**
   * Detects changed replica count settings. Absent on a platform where only a command changes
   * settings.
   */
  readonly settings?: {
    /** The counts whose settings have changed since they were acknowledged. */
    readonly changed: () => Promise<Partial<Counts>>;
    readonly acknowledge: (tier: Tier, count: number) => Promise<void>;
  };
}
