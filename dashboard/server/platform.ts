import type { BackupView } from '../../backup/status.ts';
import type { Report } from '../../migrate/process/supervisor.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { Details, Fault, GatewayView, Hello, VirtualIp } from '../protocol.ts';
import type { Entry } from './event-log.ts';

/**
 * A component of the stack, such as a MySQL member or an nginx, as observed locally or on
 * Kubernetes.
 */
export interface Seen {
  readonly name: string;
  readonly kind: ProcessView['kind'];
  /**
   * The process is `starting` until it serves requests, and `ending` during a graceful shutdown.
   * After `exited`, the next poll shows whether the process failed or was scaled down.
   */
  readonly process: 'runs' | 'starting' | 'stopped' | 'ending' | 'exited' | 'gone';
  readonly isCut: boolean;
  /** The role of a Redis server or operator. Null if unknown, and for other components. */
  readonly role: string | null;
  /** The number of clients connected to an nginx. Null if unknown, and for other components. */
  readonly clients: number | null;
  /** Why the process cannot do its work, according to the status. */
  readonly problem?: string | undefined;
  /** False if the process has left service. */
  readonly inService?: boolean | undefined;
}

/** The gateway's addresses and the metrics of its processes. */
export interface SeenGateway extends Pick<GatewayView, 'address' | 'readAddress'> {
  readonly processes: readonly {
    readonly name: string;
    /**
     * Identifies one run of the gateway process. A new value means that the process has restarted,
     * and its counters were reset.
     */
    readonly start: string;
    /** The body of `/metrics`, or null if the process does not respond. */
    readonly metrics: string | null;
  }[];
}

/** The events since an earlier poll. Times are Unix milliseconds. */
export interface Happened {
  /** The servers that were killed, from the dashboard or externally. */
  readonly ended: readonly { readonly name: string; readonly at: number }[];
  /** Entries for the event log, other than the kills in `ended`. */
  readonly said: readonly Entry[];
}

/** The adapter that observes a stack's components and injects faults, locally or on Kubernetes. */
export interface Platform extends Pick<Hello, 'where' | 'faults' | 'hint'> {
  /**
   * Polls all components.
   * @param since only events after this time (Unix ms) are returned
   * @throws Error when the platform does not respond
   */
  readonly look: (since: number) => Promise<Happened>;
  /** All components as of the last poll. */
  readonly parts: () => readonly Seen[];
  /** The virtual IP as of the last poll, or null if it is disabled. */
  readonly virtualIp: () => VirtualIp | null;
  /** Fetches the active operator's status. Resolves to null if no operator responds. */
  readonly operator: () => Promise<OperatorView | null>;
  /**
   * Fetches the metrics of the gateways found by the last poll. Null if the gateway is disabled.
   */
  readonly gateway: () => Promise<SeenGateway | null>;
  /** Fetches the status of the backup process. Null if it does not exist or does not respond. */
  readonly backup: () => Promise<BackupView | null>;
  /**
   * Fetches the status of the online migration.
   * @throws Error if the supervisor of the follower (the process that copies the data) does not
   * respond
   */
  readonly migration: () => Promise<Report>;
  /**
   * Injects a fault into a component, as an administrator would from a terminal.
   * @returns the time of the fault in Unix milliseconds
   * @throws Error with a message for the user if the fault cannot be injected
   */
  readonly strike: (part: string, fault: Fault) => Promise<number>;
  /**
   * Resumes a frozen component, or reconnects a partitioned one.
   * @throws Error with a message for the user if the fault cannot be undone
   */
  readonly bringBack: (part: string) => Promise<void>;
  /** Says where a component runs, for the confirmation of a fault, such as `pod P in namespace N`. */
  readonly placeOf?: (part: string) => string;
  /** Fetches a component's details and last log lines. Undefined for an unknown component. */
  readonly details: (part: string) => Promise<Details | undefined>;
}
