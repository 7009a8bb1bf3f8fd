/**
 * The protocol between the dashboard's server and the browser. The browser renders a stream of
 * events (`DashboardEvent`) and sends commands (`Order`). The types are independent of the platform, so they
 * contain no PIDs or process ports.
 */

/**
 * The state of a component. It is `starting` until it serves requests, `healing` until it has
 * caught up, `promoting` until it accepts writes, and `ending` during a graceful shutdown.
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

/** A component: one process of the stack, such as mysql-0 or a web process. */
export interface Part {
  /** The process name, such as `mysql-0`. */
  readonly name: string;
  readonly state: State;
  /** `primary`, `replica` or `master`. Empty for components that have no roles. */
  readonly role: string;
  /** The replication lag. Null if it is unknown or the component is not a replica. */
  readonly lagSeconds: number | null;
  /** The number of transactions that the member lacks, or null if unknown. */
  readonly missing: number | null;
  /** The problem of a running member, if it has one. */
  readonly alert?: 'writes blocked' | 'applier blocked' | 'errant' | 'still applying';
  /** Why a running process cannot do its work. It follows the name, as in "web-0 cannot …". */
  readonly problem?: string;
  /** Set if the process has left service because of its problem. */
  readonly isWithdrawn?: true;
  /** The number of clients connected to an nginx. Null if unknown, and for other components. */
  readonly clients: number | null;
}

/** The virtual IP in front of nginx. Nodes are identified by component name, such as `nginx-0`. */
export interface VirtualIp {
  readonly address: string;
  /** The nginx that holds the address, or null if none does. */
  readonly holder: string | null;
  readonly nodes: readonly {
    readonly name: string;
    /** The healthy node with the highest VRRP priority holds the address. */
    readonly priority: number;
    readonly state: 'master' | 'backup' | 'fault' | 'unknown';
  }[];
  /**
   * True if the dashboard's test clients cannot reach the virtual IP, and so connect to each nginx
   * directly.
   */
  readonly isBypassed?: boolean;
}

/**
 * The gateway's failover counters. `held` counts the statements that had to wait until a member was
 * available. The other keys count the sessions that lost their connection to a member, by what the
 * gateway then did with the session.
 */
export type GatewayCounts = Readonly<
  Record<'held' | 'resume' | 'replay' | 'committed' | 'abort' | 'close', number>
>;

/** The MySQL endpoint for applications. */
export interface GatewayView {
  /** HOST:PORT of the read-write endpoint. `readAddress` is the endpoint for replica reads. */
  readonly address: string;
  readonly readAddress: string;
  /** The number of client connections of each responding process, by process name. */
  readonly connections: Readonly<Record<string, number>>;
  /** The number of sessions and logins that are currently waiting for a member. */
  readonly waiting: number;
  /**
   * The number of sessions, on all shards, that flow control is delaying to limit replication lag.
   * Undefined while flow control is inactive.
   */
  readonly throttled?: number;
  /** Totals over all gateway processes, including the counts read before a process restarted. */
  readonly counts: GatewayCounts;
}

/**
 * A fault that can be injected into a component. `delete` terminates its pod gracefully, and
 * Kubernetes replaces it. `pause` freezes an nginx together with its keepalived.
 */
export type Fault = 'kill' | 'freeze' | 'pause' | 'cut' | 'delete';

/**
 * Whether the dashboard can simulate a network partition for this component. On a local stack,
 * partitions additionally require `--links`, which routes traffic through proxies.
 */
export const canBeCut = (name: string): boolean => /^(mysql|web|operator|clients)/.test(name);

/** Whether each shard has its own component of this name. All other components are shared. */
export const isOfShard = (name: string): boolean => /^(mysql|operator|backup)/.test(name);

/** The shard that an event or command refers to. Omitted for shard 0 and shared components. */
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

/** The test clients' traffic in one interval of {@link MOMENT_MS}. The values are never revised. */
export interface Moment {
  /** The number of completed reads. `writes` is the number of completed writes. */
  readonly reads: number;
  readonly writes: number;
  /** The number of in-flight writes that took, or have so far taken, longer than usual. */
  readonly held: number;
  /** The maximum latency in milliseconds, or 0 if no request completed. */
  readonly slowestRead: number;
  readonly slowestWrite: number;
}

/** The length of one traffic sampling interval ({@link Moment}). */
export const MOMENT_MS = 10;

/**
 * The results of the test clients and their history checker. All fields except `comparedAt` are
 * cumulative since the load started.
 */
export interface Verdict {
  readonly requests: number;
  /** The number of failed requests, excluding those in {@link endedWithEdge}. */
  readonly failed: number;
  /** Requests that were unavoidably lost because their nginx was killed or frozen. */
  readonly endedWithEdge: number;
  readonly acknowledged: number;
  /** The number of writing clients, which is also the maximum number of waiting writes. */
  readonly writers: number;
  readonly lost: number;
  readonly twice: number;
  /** The number of reads that returned staler data than allowed. */
  readonly wrongReads: number;
  /** When the rows were last compared with the acknowledged writes (Unix ms), or null if never. */
  readonly comparedAt: number | null;
  readonly comparedRows: number;
  /** The longest gap between two acknowledged writes, or null if there were none. */
  readonly longestPauseMs: number | null;
}

/** An entry of the event log. */
export interface Said {
  readonly sign: 'yes' | 'dead' | 'frozen' | 'cut' | 'promoting' | 'healing';
  readonly text: string;
  readonly more: string;
}

/**
 * What the dashboard of an installation may do. The server enforces it.
 * - `demo`: the test load starts with the first viewer, and faults are injected at once.
 * - `guarded`: the test load starts on request, and each fault needs a confirmation.
 * - `read-only`: there is no test load, and every command is refused.
 */
export type Mode = 'demo' | 'guarded' | 'read-only';

/** The first event of a stream, which describes the platform. */
export interface Hello {
  readonly kind: 'hello';
  readonly at: number;
  /**
   * In a `simulation`, the operator's code runs against simulated members, which are not restarted
   * automatically.
   */
  readonly where: 'machine' | 'kubernetes' | 'simulation';
  /** Omitted for drills, recordings and simulations. */
  readonly mode?: Mode;
  /** Whether this viewer has the key. The server sets it. */
  readonly hasKey?: boolean;
  /** The faults that this platform supports. */
  readonly faults: readonly Fault[];
  /** Explains which faults are unavailable and why. Empty if all are available. */
  readonly hint: string;
  readonly log: readonly (Said & { readonly at: number })[];
}

/** An event: one line of the stream. `at` is its time in Unix ms, by the sender's clock. */
export type DashboardEvent = OfShard & Content;

type Content =
  /** The first event. It resets all state from earlier events. */
  | Hello
  /** A heartbeat. It is sent at least once a second, so silence indicates a lost connection. */
  | { readonly kind: 'beat'; readonly at: number }
  /** The number of shards. Not sent if there is only one. */
  | { readonly kind: 'shards'; readonly at: number; readonly count: number }
  /**
   * The faults that can be injected into shard 1 or higher. The faults for shard 0 are listed in
   * the `hello` event.
   */
  | ({ readonly kind: 'faults' } & Pick<Hello, 'at' | 'faults' | 'hint'>)
  /** The components that changed since the last event. `gone` lists the removed ones. */
  | {
      readonly kind: 'parts';
      readonly at: number;
      readonly parts: readonly Part[];
      readonly gone?: readonly string[];
    }
  | ({ readonly kind: 'operator'; readonly at: number; readonly reason: string } & OperatorSummary)
  /**
   * The latest restorable time (`until`), and when a full backup was last verified (`provenAt`).
   */
  | {
      readonly kind: 'backup';
      readonly at: number;
      readonly until: number | null;
      readonly provenAt: number | null;
      readonly problem: string;
    }
  | { readonly kind: 'fault'; readonly at: number; readonly part: string; readonly fault: Fault }
  /** A failover step and the members involved in it. */
  | {
      readonly kind: 'step';
      readonly at: number;
      readonly step: Step;
      readonly members: readonly string[];
      readonly text: string;
    }
  /**
   * The state of the virtual IP, or null if it is disabled. After a `hello` event, the browser
   * assumes null.
   */
  | { readonly kind: 'virtual-ip'; readonly at: number; readonly virtualIp: VirtualIp | null }
  /**
   * The state of the online migration, or null if there is none. After a `hello` event, the browser
   * assumes null.
   */
  | { readonly kind: 'migration'; readonly at: number; readonly migration: Migration | null }
  /**
   * The state of the gateway, or null if the gateway is disabled. The browser assumes null from the
   * start of an event stream (`hello`) until it gets this event. After a failover, `episode` counts
   * the statements that waited and the session recoveries.
   */
  | {
      readonly kind: 'gateway';
      readonly at: number;
      readonly gateway: GatewayView | null;
      readonly episode?: GatewayCounts;
    }
  /** The selected test load. `refusal` is the reason if the server has turned the load off. */
  | { readonly kind: 'load'; readonly at: number; readonly load: Load; readonly refusal?: string }
  /** Consecutive traffic intervals, the first of which started at `at`. */
  | { readonly kind: 'traffic'; readonly at: number; readonly moments: readonly Moment[] }
  | { readonly kind: 'verdict'; readonly at: number; readonly verdict: Verdict }
  | ({ readonly kind: 'said'; readonly at: number } & Said);

/** The command to inject one fault. */
export interface FaultOrder extends OfShard {
  readonly do: Fault;
  readonly part: string;
  /**
   * The server's description of the fault, which names its target, role and namespace. A `guarded`
   * dashboard responds to a command without the current description with status 428. The body lists
   * the commands to send once the user has confirmed them.
   */
  readonly confirmed?: string;
}

/** A command that the browser sends when a button is clicked. */
export type Order =
  | FaultOrder
  | ({ readonly do: 'back'; readonly part: string } & OfShard)
  | ({ readonly do: 'story'; readonly story: Scenario } & OfShard)
  | { readonly do: 'load'; readonly load: Load };

/** The diagnostic details shown in a component's popover. */
export interface Details {
  /** Name-value pairs in display order. */
  readonly facts: readonly (readonly [name: string, value: string])[];
  /** The last lines of the component's log, oldest first. */
  readonly log: readonly string[];
}

/** A table that the browser fetches while it is shown: the history or the sessions. */
export interface Listing {
  readonly summary: string;
  /** Why rows may be missing. */
  readonly warnings: readonly string[];
  readonly columns: readonly string[];
  readonly rows: readonly Row[];
}

/** A row of a {@link Listing}. Clients of the database control some of its texts. */
export interface Row {
  /** A number is a time in Unix milliseconds. A list is a text and the notes below it. */
  readonly cells: readonly (number | readonly string[])[];
  readonly isWarning: boolean;
}

/** The state of `holdfast migrate`, as display text. */
export interface Migration {
  readonly summary: string;
  readonly problem?: string;
  readonly isBroken?: boolean;
}

/** The fields of the operator's status that the browser uses. The server passes them through. */
export interface OperatorSummary {
  readonly epoch: number | null;
  readonly primary: string | null;
  /**
   * The operator's estimate of how long a failover would take now. Drill recordings from holdfast
   * 0.3.0 and earlier lack it.
   */
  readonly expectedFailoverSeconds?: number | null;
}

/** The summary while the operator does not respond. */
export const UNKNOWN_OPERATOR: OperatorSummary = {
  epoch: null,
  primary: null,
  expectedFailoverSeconds: null,
};
