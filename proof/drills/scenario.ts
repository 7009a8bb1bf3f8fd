import type { Durability } from '../../common/mysql/durability.ts';
import type { CacheLayer } from '../../common/names.ts';
import type { EdgeFault } from '../../dashboard/server/proof.ts';
import type { Recording } from '../../dashboard/server/recording.ts';
import type { Entry, Shown } from '../history/entry.ts';
import type { LoadOptions } from '../load/load.ts';
import type { Requests, TimedRequest } from '../load/requests.ts';
import type { OwnStack, StackKind } from './stack/own.ts';
import type { Stack } from './stack/stack.ts';
import type { StackUnderTest } from './stack/under-test.ts';

/** What a fault works with, on any platform. */
export interface Ground {
  readonly stack: StackUnderTest;
  /** Null: the drill did not start the stack. */
  readonly own: OwnStack | null;
  /** The drill's clock, in milliseconds. The load uses it, too. */
  readonly now: () => number;
  /** Aborted when the drill is to end. A fault then mends what it broke. */
  readonly signal: AbortSignal;
  /** Gets what the dashboard shows of the drill. */
  readonly recording: Recording;
  /** Prints a line for the user. */
  readonly note: (text: string) => void;
  /** How long a fault with a selectable duration lasts. */
  readonly minutes?: number | undefined;
  /** Multiplies the pauses of a `Fleet`. */
  readonly slowdown?: number | undefined;
}

/** The same on this machine. */
export interface Stage extends Ground {
  readonly stack: Stack;
}

/** What a fault did. Times are milliseconds on the drill's clock. */
export interface Damage {
  /** What was done and what was seen of it, one sentence each. */
  readonly evidence: readonly string[];
  readonly firstMs: number;
  /** From then on the stack can heal. */
  readonly lastMs: number;
  /** Absent: no nginx was broken. */
  readonly broken?: EdgeFault;
  /** The longest time without a response on new connections, if the fault measured it. */
  readonly outageMs?: number;
  /** How long a lost gateway kept rows locked. */
  readonly lockedMs?: number;
}

/**
 * Breaks something, waits until that is seen, and mends what does not mend itself.
 * @throws Error when the fault did not happen: the drill then shows nothing
 */
export type Fault<S extends Ground = Stage> = (stage: S) => Promise<Damage>;

/** Which requests may fail: none, those on connections of the nginx that was broken, or any. */
export type AllowedFailures = 'none' | 'on the broken nginx' | 'any';

/** What a drill allows. Times are in milliseconds; null: no limit. */
export interface Bounds {
  readonly failures: AllowedFailures;
  readonly longestWriteGapMs: number | null;
  /** For the median of several runs. */
  readonly medianWriteGapMs: number | null;
  /** For the median of {@link Damage.outageMs} in several runs. */
  readonly medianOutageMs?: number;
  /** For {@link Findings.aborts}. A timing limit, since the gateway aborts replays that take too long. */
  readonly aborts?: number;
  /** For {@link Damage.lockedMs}. */
  readonly lockedMs?: number;
  readonly slowestRequestMs: number | null;
  /** From {@link Damage.lastMs} until the stack is healthy. */
  readonly healMs: number | null;
}

/** How long the load runs without a fault, in milliseconds. */
export interface Calm {
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** Where clients report their requests. */
export interface Reports {
  readonly write: (entry: Entry) => void;
  readonly onEnd: (request: TimedRequest) => void;
}

/** What was seen, and what is wrong, one sentence each. */
export interface Findings {
  /** Transactions that got error 1213. */
  readonly aborts?: number;
  readonly evidence: readonly string[];
  readonly complaints: readonly string[];
}

export interface Inspection extends Findings {
  readonly rows: readonly Shown[];
}

/** Running clients that have tables of their own. */
export interface Clients {
  /** Waits for the requests in flight. May be called again. */
  readonly stop: () => Promise<Requests>;
  /** Reads their final rows, and describes each client's result. */
  readonly inspect: () => Promise<Inspection>;
}

/** A drill. */
export interface Scenario<S extends Ground = Stage> {
  readonly name: string;
  /** What it breaks, for the list of drills. */
  readonly says: string;
  /** `all` leaves it out: it is very long, or needs more than a default stack. */
  readonly onlyByName?: boolean;
  /** Runs before the load begins. */
  readonly prepare?: (stage: S) => Promise<void>;
  readonly fault: Fault<S>;
  readonly bounds: Bounds;
  readonly needs: StackKind;
  /** Default: `sentinel`. */
  readonly cache?: CacheLayer;
  /** Default: `synced`. */
  readonly durability?: Durability;
  readonly load: LoadOptions;
  /** Adapts the load to the stack, before it begins. */
  readonly fitLoad?: (stage: S, load: LoadOptions) => Promise<LoadOptions>;
  /** Starts the clients that replace the HTTP load. */
  readonly clients?: (stage: S, reports: Reports) => Promise<Clients>;
  /** Those clients are a `Fleet`, so `--production` adds no other. */
  readonly hasFleet?: boolean;
  /** Default: three seconds before the fault, five after it. */
  readonly calm?: Calm;
}

/** Its name among the drills of both durability modes. */
export const titleOf = ({ name, durability }: Pick<Scenario, 'name' | 'durability'>): string =>
  durability === 'received' ? `received/${name}` : name;

/** A drill as the lists have it: with what differs from all others there. */
export type Written<S extends Ground = Stage> = Omit<Scenario<S>, 'bounds' | 'load' | 'needs'> &
  Partial<Pick<Scenario<S>, 'needs' | 'load'>> & { readonly bounds?: Partial<Bounds> };

export const scenariosOf = <S extends Ground>(
  written: readonly Written<S>[],
  { bounds, load }: Pick<Scenario, 'bounds' | 'load'>,
): readonly Scenario<S>[] =>
  written.map((one) => ({
    needs: 'any stack',
    load,
    ...one,
    bounds: { ...bounds, ...one.bounds },
  }));

/** No request may fail, and the stack heals within 30 seconds. */
export const NOTHING_FAILS: Bounds = {
  failures: 'none',
  longestWriteGapMs: null,
  medianWriteGapMs: null,
  slowestRequestMs: null,
  healMs: 30_000,
};

/** Keeps what must hold on a machine of any speed. The stack must still recover. */
export const withoutTimeLimits = ({ failures }: Pick<Bounds, 'failures'>): Bounds => ({
  ...NOTHING_FAILS,
  failures,
  healMs: null,
});
