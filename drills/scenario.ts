import type { Durability } from '../common/mysql/durability.ts';
import type { CacheLayer } from '../common/names.ts';
import type { Recording } from '../dashboard/server/recording.ts';
import type { EdgeFault } from '../dashboard/server/test-load.ts';
import type { Entry, ObservedRow } from './api/history/file-format.ts';
import type { LoadOptions } from './api/load/load.ts';
import type { Requests, TimedRequest } from './api/load/requests.ts';
import type { Stack } from './stack/stack.ts';
import type { OwnStack, StackKind } from './stack/temporary-stack.ts';
import type { StackUnderTest } from './stack/under-test.ts';

/** The context that a fault runs in, on any platform. */
export interface DrillContext {
  readonly stack: StackUnderTest;
  /** The temporary stack that the drill started, or null if it uses an existing installation. */
  readonly own: OwnStack | null;
  /** The drill's clock, in milliseconds. The load uses it, too. */
  readonly now: () => number;
  /** Aborted when the drill is interrupted. A fault must then undo its damage. */
  readonly signal: AbortSignal;
  /** Collects the events that the dashboard shows. */
  readonly recording: Recording;
  /** Prints a line for the user. */
  readonly note: (text: string) => void;
  /** How long a fault with a selectable duration lasts. */
  readonly minutes?: number | undefined;
  /** A multiplier for the pauses of the SQL clients in a `Fleet`, which reduces their load. */
  readonly slowdown?: number | undefined;
}

/** The context that a fault runs in on a local stack. */
export interface Stage extends DrillContext {
  readonly stack: Stack;
}

/** The record of an injected fault. Times are milliseconds on the drill's clock. */
export interface FaultRecord {
  /** The fault's actions and observed effects, one sentence each. */
  readonly evidence: readonly string[];
  readonly firstMs: number;
  /** The time of the fault's last action, from which the recovery time is measured. */
  readonly lastMs: number;
  /** The nginx outage that the fault caused, if any. */
  readonly broken?: EdgeFault;
  /** The longest time without a response on new connections, if the fault measured it. */
  readonly outageMs?: number;
  /** How long the sessions of an unresponsive gateway kept rows locked. */
  readonly lockedMs?: number;
}

/**
 * Injects a fault, waits for its expected effect, and undoes whatever the stack cannot repair
 * itself.
 * @throws Error if the fault had no effect, which makes the run invalid
 */
export type Fault<S extends DrillContext = Stage> = (stage: S) => Promise<FaultRecord>;

/** Which requests may fail: none, those on connections of the nginx that was broken, or any. */
export type AllowedFailures = 'none' | 'on the broken nginx' | 'any';

/** The limits that a drill must stay within. Times are in milliseconds. An omitted limit does not apply. */
export interface Bounds {
  readonly failures: AllowedFailures;
  readonly longestWriteGapMs?: number;
  /** The limit for the median of the longest write gaps of several runs. */
  readonly medianWriteGapMs?: number;
  /** The limit for the median of {@link FaultRecord.outageMs} over several runs. */
  readonly medianOutageMs?: number;
  /**
   * The maximum number of aborted transactions. It also applies without time limits, because the
   * application sees each abort as an error.
   */
  readonly aborts?: number;
  /** The limit for {@link FaultRecord.lockedMs}. */
  readonly lockedMs?: number;
  readonly slowestRequestMs?: number;
  /** The limit for the recovery time, from {@link FaultRecord.lastMs} until the stack is healthy. */
  readonly healMs?: number;
}

/** How long the load runs before and after the fault, in milliseconds. */
export interface QuietPeriods {
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** The callbacks through which clients report their requests. */
export interface Reports {
  readonly write: (entry: Entry) => void;
  readonly onEnd: (request: TimedRequest) => void;
}

/** The observations and violations from a check, one sentence each. */
export interface Findings {
  /** The number of transactions that were aborted with error 1213. */
  readonly aborts?: number;
  readonly evidence: readonly string[];
  readonly complaints: readonly string[];
}

export interface Inspection extends Findings {
  readonly rows: readonly ObservedRow[];
}

/**
 * A drill's running custom clients, which replace the default HTTP load and write to their own
 * tables.
 */
export interface Clients {
  /** Stops the clients, and waits for their requests in flight. Safe to call more than once. */
  readonly stop: () => Promise<Requests>;
  /** Reads the clients' final rows, and describes each client's result. */
  readonly inspect: () => Promise<Inspection>;
}

/** The definition of a drill: its fault, load and limits. */
export interface Scenario<S extends DrillContext = Stage> {
  readonly name: string;
  /** A one-line description, shown in the list of drills. */
  readonly says: string;
  /** Excludes the drill from `all`, because it is very long or needs more than a default stack. */
  readonly onlyByName?: boolean;
  /** Runs before the load begins. */
  readonly prepare?: (stage: S) => Promise<void>;
  readonly fault: Fault<S>;
  readonly bounds: Bounds;
  /** Default: any running stack will do. */
  readonly needs?: StackKind;
  /** Starts a new stack for each run, because earlier faults would change its result. */
  readonly needsNewStack?: boolean;
  /** The Redis cache topology of the drill's stack. Default: `sentinel`. */
  readonly cache?: CacheLayer;
  /** The `mysql.durability` setting of the drill's stack. Default: `synced`. */
  readonly durability?: Durability;
  readonly load: LoadOptions;
  /** Adjusts the load to the stack's capacity before the load starts. */
  readonly fitLoad?: (stage: S, load: LoadOptions) => Promise<LoadOptions>;
  /** Starts the clients that replace the HTTP load. */
  readonly clients?: (stage: S, reports: Reports) => Promise<Clients>;
  /**
   * True if `clients` starts a `Fleet` (many SQL connections). `--production` then adds no
   * background connections of its own, and a database-only installation accepts the drill.
   */
  readonly hasFleet?: boolean;
  /** How long the load runs around the fault. Default: three seconds before it, five after it. */
  readonly calm?: QuietPeriods;
}

/** A drill definition that may omit the defaults, which {@link scenariosOf} fills in. */
export type DrillSpec<S extends DrillContext = Stage> = Omit<Scenario<S>, 'bounds' | 'load'> & {
  readonly load?: LoadOptions;
  readonly bounds?: Partial<Bounds>;
};

export const scenariosOf = <S extends DrillContext>(
  specs: readonly DrillSpec<S>[],
  { bounds, load }: Pick<Scenario, 'bounds' | 'load'>,
): readonly Scenario<S>[] =>
  specs.map((one) => ({ load, ...one, bounds: { ...bounds, ...one.bounds } }));

/** No request may fail, and the stack heals within 30 seconds. */
export const NOTHING_FAILS: Bounds = { failures: 'none', healMs: 30_000 };

/** Removes all timing limits, for a machine of any speed. The stack must still recover eventually. */
export const withoutTimeLimits = ({ failures, aborts }: Bounds): Bounds => ({
  failures,
  ...(aborts !== undefined && { aborts }),
});

/** Relaxes the bounds for a slower machine: multiplies the timing and abort limits by `slack`. */
export const slackened = ({ failures, ...limits }: Bounds, slack: number): Bounds => ({
  failures,
  ...Object.fromEntries(Object.entries(limits).map(([name, limit]) => [name, limit * slack])),
});
