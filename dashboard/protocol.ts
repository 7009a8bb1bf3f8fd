/**
 * What the dashboard is told, and what it may ask. It draws a stream of news and sends orders, whatever
 * stands behind it: nothing here knows of processes, pids or ports.
 */

/**
 * How a part is: `starting` until it serves, `healing` until it has what it missed, `promoting`
 * until it takes writes, `ending` while it finishes what it has begun.
 */
export type State =
  | 'up'
  | 'dead'
  | 'frozen'
  | 'cut'
  | 'starting'
  | 'healing'
  | 'fenced'
  | 'promoting'
  | 'ending';

/** One process of the stack, such as mysql-0 or a web process. */
export interface Part {
  /** Such as `mysql-0`. */
  readonly name: string;
  readonly state: State;
  /** `primary`, `replica` or `master`; empty where a part has only one. */
  readonly role: string;
  /** Seconds that a replica is behind; null: it is none, or nobody knows. */
  readonly lagSeconds: number | null;
  /** Transactions that it lacks; null: nobody knows. */
  readonly missing: number | null;
  /** What is wrong with a member that runs; absent: nothing. */
  readonly alert?: 'writes blocked' | 'applier blocked' | 'errant' | 'still applying';
  /** Clients that are connected to an edge; null: it is none, or the system does not say. */
  readonly clients: number | null;
}

/** The virtual IP of the edge. Names are those of parts, such as `nginx-0`. */
export interface VirtualIp {
  readonly address: string;
  /** null: no nginx holds the address. */
  readonly holder: string | null;
  readonly nodes: readonly {
    readonly name: string;
    /** The healthy node with the highest VRRP priority holds the address. */
    readonly priority: number;
    readonly state: 'master' | 'backup' | 'fault' | 'unknown';
  }[];
  /** The dashboard's clients cannot reach the address, and connect to each nginx directly. */
  readonly isBypassed?: boolean;
}

/** Statements that the gateway has held, and its recoveries of sessions by outcome. */
export type GatewayCounts = Readonly<
  Record<'held' | 'resume' | 'replay' | 'committed' | 'abort' | 'close', number>
>;

/** The MySQL endpoint for applications. */
export interface GatewayView {
  /** HOST:PORT for reads and writes, and for reads from replicas. */
  readonly address: string;
  readonly readAddress: string;
  /** Client connections of each process that responds, by name. */
  readonly connections: Readonly<Record<string, number>>;
  /** Sessions and logins that wait for a member now. */
  readonly waiting: number;
  /** Sessions that flow control delays, on all shards. Undefined while it limits none. */
  readonly throttled?: number;
  /** Of all processes, including what was read from those that have been restarted since. */
  readonly counts: GatewayCounts;
}

/**
 * What can be done to a part. `delete`: its pod is stopped in order, and replaced. `pause`: an
 * nginx is frozen together with its keepalived.
 */
export type Fault = 'kill' | 'freeze' | 'pause' | 'cut' | 'delete';

/** Parts that can be cut off, where the stack goes over links. */
export const canBeCut = (name: string): boolean => /^(mysql|web|operator|clients)/.test(name);

/** Parts that each shard has for itself, under the same names. All others serve every shard. */
export const isOfShard = (name: string): boolean => /^(mysql|operator|backup)/.test(name);

/** The shard that news or an order is about; absent: shard 0, or none. */
interface OfShard {
  readonly shard?: number;
}

/** Steps of a failover, in their order. */
export type Step = 'notice' | 'fence' | 'elect' | 'promote' | 'release';

export type Load = 'off' | 'gentle' | 'heavy';

export type Scenario =
  | 'primary-kill'
  | 'primary-freeze'
  | 'master-kill'
  | 'edge-pause'
  | 'one-of-everything'
  | 'surprise';

/** What the dashboard's own clients saw in {@link MOMENT_MS}. Its figures are final. */
export interface Moment {
  /** Answers to reads and writes. */
  readonly reads: number;
  readonly writes: number;
  /** Writes that were under way and took, or have taken by now, longer than usual. */
  readonly held: number;
  /** The slowest answers, milliseconds; 0: there was none. */
  readonly slowestRead: number;
  readonly slowestWrite: number;
}

/** Length of a {@link Moment}. */
export const MOMENT_MS = 10;

/**
 * What the dashboard's own clients and the checker of their history say. All but `comparedAt` counts
 * since the load began.
 */
export interface Verdict {
  readonly requests: number;
  /** Without those that {@link endedWithEdge}. */
  readonly failed: number;
  /** Requests on connections that a killed or frozen nginx held: nobody can answer them. */
  readonly endedWithEdge: number;
  readonly acknowledged: number;
  /** Clients that write, and so the most writes that can wait. */
  readonly writers: number;
  readonly lost: number;
  readonly twice: number;
  /** Answers that showed something older than they may. */
  readonly wrongReads: number;
  /** When every row was last compared with what was acknowledged, ms since 1970; null: not yet. */
  readonly comparedAt: number | null;
  readonly comparedRows: number;
  /** Between two acknowledgments, ms; null: there were none. */
  readonly longestPauseMs: number | null;
}

/** One thing in the log. */
export interface Said {
  readonly sign: 'yes' | 'dead' | 'frozen' | 'cut' | 'promoting' | 'healing';
  readonly text: string;
  readonly more: string;
}

/** What a dashboard must know before all else. */
export interface Hello {
  readonly kind: 'hello';
  readonly at: number;
  /** `simulation`: the operator's code runs on simulated members. Nobody starts them again. */
  readonly where: 'machine' | 'kubernetes' | 'simulation';
  /** What can be done to parts there. */
  readonly faults: readonly Fault[];
  /** What cannot be done there, and why; empty: everything can. */
  readonly hint: string;
  readonly log: readonly (Said & { readonly at: number })[];
}

/** One line of the stream. `at`: when it was so, ms since 1970 by the sender's clock. */
export type News = OfShard & Content;

type Content =
  /** The first line: all that came before it is void. */
  | Hello
  /** Nothing new. It comes at least once a second, so that silence means that the stream is cut. */
  | { readonly kind: 'beat'; readonly at: number }
  /** How many shards there are. It is not sent while there is one. */
  | { readonly kind: 'shards'; readonly at: number; readonly count: number }
  /** What `hello` says of shard 0, for another shard. */
  | ({ readonly kind: 'faults' } & Pick<Hello, 'at' | 'faults' | 'hint'>)
  /** Parts that are otherwise than they were told before; `gone`: those that are no more. */
  | {
      readonly kind: 'parts';
      readonly at: number;
      readonly parts: readonly Part[];
      readonly gone?: readonly string[];
    }
  /** What the operator thinks; `epoch` and `primary` are null while it does not answer. */
  | {
      readonly kind: 'operator';
      readonly at: number;
      readonly epoch: number | null;
      readonly primary: string | null;
      readonly reason: string;
      readonly expectedFailoverSeconds?: number | null;
    }
  /** Up to when everything could be restored, and when a full copy was last proven to be whole. */
  | {
      readonly kind: 'backup';
      readonly at: number;
      readonly until: number | null;
      readonly provenAt: number | null;
      readonly problem: string;
    }
  | { readonly kind: 'fault'; readonly at: number; readonly part: string; readonly fault: Fault }
  /** A step of a failover; `members` are those that it is about. */
  | {
      readonly kind: 'step';
      readonly at: number;
      readonly step: Step;
      readonly members: readonly string[];
      readonly text: string;
    }
  /** null: it is disabled. That is also the state after a `hello`. */
  | { readonly kind: 'virtual-ip'; readonly at: number; readonly virtualIp: VirtualIp | null }
  /** null: there is none, as after a `hello`. */
  | { readonly kind: 'migration'; readonly at: number; readonly migration: Migration | null }
  /** null: it is off, as after a `hello`. `episode`: the counts of a failover that has just ended. */
  | {
      readonly kind: 'gateway';
      readonly at: number;
      readonly gateway: GatewayView | null;
      readonly episode?: GatewayCounts;
    }
  /** `refusal`: why the dashboard has turned its clients off. */
  | { readonly kind: 'load'; readonly at: number; readonly load: Load; readonly refusal?: string }
  /** Moments that follow each other; the first began at `at`. */
  | { readonly kind: 'traffic'; readonly at: number; readonly moments: readonly Moment[] }
  | { readonly kind: 'verdict'; readonly at: number; readonly verdict: Verdict }
  | ({ readonly kind: 'said'; readonly at: number } & Said);

/** What a press of a button asks for. */
export type Order =
  | ({ readonly do: Fault | 'back'; readonly part: string } & OfShard)
  | ({ readonly do: 'story'; readonly story: Scenario } & OfShard)
  | { readonly do: 'load'; readonly load: Load };

/** What an engineer asks next of a part. */
export interface Details {
  /** Pairs of a name and a value, in the order to be shown. */
  readonly facts: readonly (readonly [name: string, value: string])[];
  /** The last lines of its log, oldest first. */
  readonly log: readonly string[];
}

/** The state of `holdfast migrate`, in words. */
export interface Migration {
  readonly summary: string;
  readonly problem?: string;
  readonly isBroken?: boolean;
}
