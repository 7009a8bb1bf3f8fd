/**
 * The protocol between the dashboard's server and the browser. The browser renders a stream of
 * events (`DashboardEvent`) and sends commands (`DashboardCommand`). Free text is optional everywhere, because a
 * viewer without the key gets only the fields that `server/access/public.ts` lists.
 */

/** How well something works, according to the status. */
export type Level = 'healthy' | 'degraded' | 'critical' | 'unknown';

/** A component: one process of the stack, with its row in the table of `holdfast status`. */
export interface Part {
  /** The name of its card, such as `mysql-0` or `web-1`. */
  readonly name: string;
  /** Its name in the status, if that differs. */
  readonly pod?: string;
  /** The columns ROLE and STATE. */
  readonly role: string | null;
  readonly state: string;
  readonly level: Level;
  readonly lagSeconds?: number;
  /** Why it cannot do its work. */
  readonly problem?: string | undefined;
  /** A fault that lasts until the component is recovered. The status shows only its effects. */
  readonly fault?: 'frozen' | 'isolated' | undefined;
  /** The number of clients connected to an nginx, if it is known. */
  readonly clients?: number | undefined;
}

/** The first two lines of `holdfast status`, or the error with which it fails. */
export interface Headline {
  readonly level: Level | 'stopped';
  readonly state: string;
  readonly cluster?: string;
  readonly since?: string | undefined;
  readonly detail?: string;
}

/** A further line of `holdfast status`. Warnings and problems have a color. */
export type Note = string | { readonly color: 'yellow' | 'red'; readonly text: string };

/** A failover or switchover. */
export interface Change {
  readonly from: string | null;
  readonly to: string;
  readonly cause: string;
  /** Such as `0.13 s`. */
  readonly duration: string;
  readonly sessions?: string;
}

/** What `holdfast status` shows. */
export interface View {
  readonly headline: Headline;
  readonly notes?: readonly Note[];
  readonly parts: readonly Part[];
  /** They have no cards, and get no faults. */
  readonly readers?: readonly Part[];
  /** Set if there is another site. `role` is that of this one, and the lag is the standby's. */
  readonly site?: {
    readonly role: 'active' | 'standby';
    readonly peer?: string;
    readonly lagSeconds: number | null;
  };
  readonly virtualIp?: VirtualIp;
  readonly lastFailover?: Change | undefined;
  /** Set if there are several shards. */
  readonly shards?: readonly {
    readonly level: Level;
    readonly situation: string | null;
    readonly primary: string | null;
    readonly members: readonly { readonly name: string; readonly role: string }[];
  }[];
}

/** An entry of `holdfast events`. */
export interface LogEntry {
  /** In ISO 8601 format. */
  readonly at: string;
  readonly shard?: number | undefined;
  readonly process?: string;
  readonly code?: string;
  readonly text?: string;
  readonly isWarning?: true | undefined;
  /** How often the event has occurred, if more than once. */
  readonly times?: number | undefined;
  readonly change?: Change | undefined;
}

/** The virtual IP in front of nginx. Nodes are identified by component name, such as `nginx-0`. */
export interface VirtualIp {
  readonly address?: string;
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
  readonly address?: string;
  readonly readAddress?: string;
  /** The responding processes, with the number of their client connections. */
  readonly processes: readonly { readonly name: string; readonly connections: number }[];
  /** The number of sessions and logins that are currently waiting for a member. */
  readonly waiting: number;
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
export const canBeCut = (name: string): boolean => /^(mysql|web|operator)/.test(name);

/** Whether each shard has its own component of this name. All other components are shared. */
export const isOfShard = (name: string): boolean => /^(mysql|operator|backup)/.test(name);

/** The shard that an event or command refers to. Default: 0, which has the shared components. */
interface OfShard {
  readonly shard?: number;
}

/** Whether a component takes part in the traffic. */
export const isRunning = ({ state, fault, role }: Part): boolean =>
  state === 'running' && fault === undefined && role !== 'unreachable';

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
  readonly where: 'machine' | 'kubernetes';
  /** Omitted for drills and recordings. */
  readonly mode?: Mode;
  /** Whether this viewer has the key. The server sets it. */
  readonly hasKey?: boolean;
  /** Describes the drill. */
  readonly caption?: string;
}

/** The faults that a viewer can inject into a shard. */
export interface Offer {
  readonly faults?: readonly Fault[];
  /** Explains which faults are unavailable and why. Empty if all are available. */
  readonly hint?: string;
}

/** An event: one line of the stream. `at` is its time in Unix ms, by the sender's clock. */
export type DashboardEvent = OfShard & Content;

type Content =
  /** The first event. It resets all state from earlier events. */
  | Hello
  /** A heartbeat. It is sent at least once a second, so silence indicates a lost connection. */
  | { readonly kind: 'beat'; readonly at: number }
  /** The whole status of a shard. It replaces the previous one. */
  | ({ readonly kind: 'status'; readonly at: number; readonly view: View } & Offer)
  /** The last events of all shards, oldest first. They replace the previous ones. */
  | { readonly kind: 'log'; readonly at: number; readonly entries: readonly LogEntry[] }
  /** The gateway's counters, or null if there is no gateway. */
  | { readonly kind: 'gateway'; readonly at: number; readonly gateway: GatewayView | null }
  /** A marker on the timeline, for a fault that a viewer has injected. */
  | { readonly kind: 'fault'; readonly at: number; readonly part: string; readonly fault: Fault }
  /** A marker on the timeline, for an action of a drill. */
  | { readonly kind: 'said'; readonly at: number; readonly text: string }
  /** The selected test load. `refusal` is the reason if the server has turned the load off. */
  | { readonly kind: 'load'; readonly at: number; readonly load: Load; readonly refusal?: string }
  /** Consecutive traffic intervals, the first of which started at `at`. */
  | { readonly kind: 'traffic'; readonly at: number; readonly moments: readonly Moment[] }
  /** The test clients' results. `problem` is their last violation, or else their last failure. */
  | {
      readonly kind: 'verdict';
      readonly at: number;
      readonly verdict: Verdict;
      readonly problem?: string | undefined;
    };

/** The command to inject one fault. */
export interface FaultCommand extends OfShard {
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
export type DashboardCommand =
  | FaultCommand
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
