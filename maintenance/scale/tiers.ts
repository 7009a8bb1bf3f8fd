import type { ErrorCode } from '../../common/errors/codes.ts';
import type { Counts, Tier } from '../../config/sections/counts.ts';

/** Why a tier does not get its count. */
export interface Refusal {
  readonly reason: string;
  readonly code: ErrorCode;
}

/** A process or a pod. */
export interface Replica {
  readonly name: string;
  readonly state: 'starting' | 'ready' | 'stopping';
  /** Undefined on one machine, and until a pod is scheduled. */
  readonly node?: string | undefined;
  /** Why waiting will not make it ready. */
  readonly failure?: Refusal | undefined;
}

export interface ObservedTier {
  /** How many replicas it is meant to have. */
  readonly count: number;
  readonly replicas: readonly Replica[];
  /** Its replicas are numbered, and the last ones are removed. Otherwise any can be chosen. */
  readonly isOrdered: boolean;
  /** Each replica serves the clients of its own node. */
  readonly isPerNode?: boolean;
  /** How many replicas may start at once. */
  readonly maxSurge?: number;
  /** What the platform has yet to do after the replicas are ready. */
  readonly pending?: string | undefined;
}

/** The part of an installation that scaling changes. */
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
  /** Absent where settings change only through a command. */
  readonly settings?: {
    /** The counts whose settings have changed since they were acknowledged. */
    readonly changed: () => Promise<Partial<Counts>>;
    readonly acknowledge: (tier: Tier, count: number) => Promise<void>;
  };
}
