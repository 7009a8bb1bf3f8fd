import type { History } from '../../../common/history/entry.ts';
import type { StatusView } from '../../../platform/status/view.ts';
import type { Details, Fault, GatewayView, Offer, Part } from '../../protocol.ts';

/** A process that has a card in the diagram. */
export interface Card extends Pick<Part, 'name' | 'fault' | 'clients'> {
  /** The name of its row in the status. Undefined while it has no pod. */
  readonly row: string | undefined;
}

/** The result of one poll. */
export interface Observed {
  /** What `holdfast status` gets. */
  readonly status: StatusView;
  readonly cards: readonly Card[];
  /** Whether the test clients cannot reach the virtual IP. */
  readonly isBypassed?: boolean;
}

/** The gateway's addresses and the metrics of its processes. */
export interface SeenGateway extends Required<Pick<GatewayView, 'address' | 'readAddress'>> {
  readonly processes: readonly {
    readonly name: string;
    /** Changes when the process restarts, which resets its counters. */
    readonly start: string;
    /** The body of `/metrics`, or null if the process does not respond. */
    readonly metrics: string | null;
  }[];
}

/** The adapter that observes one shard and injects faults, locally or on Kubernetes. */
export interface Platform extends Required<Offer> {
  readonly where: 'machine' | 'kubernetes';
  /** @throws Error where `holdfast status` would fail */
  readonly observe: () => Promise<Observed>;
  /** What `holdfast events` gets. */
  readonly events: () => Promise<History>;
  /** Fetches the metrics of the gateways found by the last poll. Null if there are none. */
  readonly gateway: () => Promise<SeenGateway | null>;
  /**
   * Injects a fault into a component, as an administrator would from a terminal.
   * @throws Error with a message for the user if the fault cannot be injected
   */
  readonly strike: (part: string, fault: Fault) => Promise<void>;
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
