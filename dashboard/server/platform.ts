import type { BackupView } from '../../backup/status.ts';
import type { Report } from '../../migrate/process/keeper.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { Details, Fault, GatewayView, Hello, VirtualIp } from '../protocol.ts';
import type { Entry } from './event-log.ts';

/** A part as the platform where it runs sees it. */
export interface Seen {
  readonly name: string;
  readonly kind: ProcessView['kind'];
  /**
   * `starting` until it serves, `ending` while it finishes what it has begun. `exited`: the next
   * look tells whether it has failed or was scaled down.
   */
  readonly process: 'runs' | 'starting' | 'stopped' | 'ending' | 'exited' | 'gone';
  readonly isCut: boolean;
  /** Of a Redis server; null: it is none, or nobody knows. */
  readonly role: string | null;
  /** Clients that are connected to an edge; null: it is none, or nobody knows. */
  readonly clients: number | null;
}

/** The gateway's addresses, and what its processes report. */
export interface SeenGateway extends Pick<GatewayView, 'address' | 'readAddress'> {
  readonly processes: readonly {
    readonly name: string;
    /** Changes when the process is restarted, which resets its counters. */
    readonly start: string;
    /** Its `/metrics`; null: it does not respond. */
    readonly metrics: string | null;
  }[];
}

/** What has happened since an earlier look. Times are milliseconds since 1970. */
export interface Happened {
  /** Servers that were killed, by the dashboard or by somebody else. */
  readonly ended: readonly { readonly name: string; readonly at: number }[];
  /** What else is worth a line in the log. */
  readonly said: readonly Entry[];
}

/** Where a stack runs: how its parts are seen there, and how they are broken. */
export interface Platform extends Pick<Hello, 'where' | 'faults' | 'hint'> {
  /**
   * Looks at all parts.
   * @param since tells what has happened after it, milliseconds since 1970
   * @throws Error when the platform does not answer
   */
  readonly look: (since: number) => Promise<Happened>;
  /** Every part, as far as the last look tells. */
  readonly parts: () => readonly Seen[];
  /** As far as the last look tells; null: it is disabled. */
  readonly virtualIp: () => VirtualIp | null;
  /** What the acting operator says; null while none answers. */
  readonly operator: () => Promise<OperatorView | null>;
  /** Polls the gateway processes of the last look; null: the gateway is off. */
  readonly gateway: () => Promise<SeenGateway | null>;
  /** What the process that makes backups says; null: there is none, or it does not answer. */
  readonly backup: () => Promise<BackupView | null>;
  /** @throws Error when the follower's parent does not respond */
  readonly migration: () => Promise<Report>;
  /**
   * Does to a part what a person would do in a terminal.
   * @returns when that was, milliseconds since 1970
   * @throws Error with a sentence when it cannot be done
   */
  readonly strike: (part: string, fault: Fault) => Promise<number>;
  /** Lets a frozen part go on, and joins one that is cut off. @throws Error as `strike` does */
  readonly bringBack: (part: string) => Promise<void>;
  /** What is known of a part, and the end of its log; undefined: there is no such part. */
  readonly details: (part: string) => Promise<Details | undefined>;
}
