import type { Load } from './environment/clients.ts';

/** Every kind of fault. */
export type FaultKind =
  /** kill -9 of mysqld, which restarts after the fault's duration. */
  | 'kill'
  /**
   * The machine loses power without closing its connections, and boots after the fault's duration.
   */
  | 'power'
  /**
   * A graceful stop, as the supervisor does it: clients are disconnected, then mysqld gets SIGTERM.
   */
  | 'stop'
  /** mysqld is frozen with SIGSTOP. */
  | 'freeze'
  /** All members are killed at once. */
  | 'outage'
  /** All machines lose power, and with it the unsynced end of their relay logs. */
  | 'blackout'
  /** The member is partitioned from the operators, the clients and the other members. */
  | 'isolate'
  /** The member is partitioned from the other members, but not from operators and clients. */
  | 'isolate-from-members'
  /** The member is partitioned from the operators only. */
  | 'isolate-from-operators'
  /** A one-way partition: the member receives packets, but its outgoing packets are blocked. */
  | 'mute'
  | 'disk-hangs'
  /** Writers stop before their commits: see `mysql/hung-files.ts`. Status queries still work. */
  | 'reads-hang'
  | 'flushes-hang'
  | 'truncate-hangs'
  | 'table-locked'
  /**
   * Commits on the primary hang, although they are written to the binary log and acknowledged by a
   * replica.
   */
  | 'commits-stall'
  /** The current primary has hundreds of running sessions, but responds normally. */
  | 'busy'
  /** Client load delays the primary's commits and status queries by seconds. */
  | 'overload'
  /** Client load stalls the whole primary, including its heartbeats. */
  | 'starvation'
  /**
   * The disk is too full for any table to grow, so the replication applier fails. Binary and relay
   * logs can still be written.
   */
  | 'disk-full'
  /** The member's data directory is lost, and recreated empty. */
  | 'lose-disk'
  /** Both replicas lose their data, and the primary has purged its oldest binary logs. */
  | 'lose-replicas'
  | 'clock-jump'
  /** The applier fails permanently, starting with the next transaction. */
  | 'applier-breaks'
  /** The applier keeps running, but waits forever in the next transaction. */
  | 'applier-deadlocks'
  /** The next transaction crashes mysqld, each time that the applier executes it. */
  | 'applier-crashes'
  /** The same with a large transaction, so the restart removes its beginning from the relay log. */
  | 'applier-crashes-early'
  /** The applier slows down, which causes replication lag. */
  | 'lag'
  /** Old binlogs are removed on every member. */
  | 'purge'
  | 'slow-network'
  /** kill -9 of the member's sync proxy, which restarts after the fault's duration. */
  | 'proxy-kill'
  | 'proxy-freeze'
  /** The sync proxy responds to polls, but forwards nothing. */
  | 'proxy-stall'
  /** Each sync of the proxy takes hundreds of milliseconds. */
  | 'proxy-slow'
  /** The proxy's syncs fail, which leaves a gap in the relay log on disk. */
  | 'sync-fails'
  | 'operator-kill'
  | 'operator-pause'
  /** The operator is partitioned from all members. */
  | 'operator-isolate'
  /** The operator that holds the Lease loses it. */
  | 'lease-lost'
  | 'switchover'
  | 'forced-switchover'
  /** A statement on the primary runs for the fault's duration: see `mysql/long-writer.ts`. */
  | 'long-writer'
  /** root writes with sql_log_bin = 0. */
  | 'unlogged-write'
  /** root adds another server's GTIDs to gtid_purged. */
  | 'declare-gtids'
  /** root runs RESET BINARY LOGS AND GTIDS. */
  | 'reset-gtids'
  /** An acknowledgment arrives for a binary log position from before a `reset-gtids`. */
  | 'stale-ack'
  /**
   * An administrator keeps or discards rows written without binary logging (`holdfast data keep` or
   * `discard`).
   */
  | 'keep-data'
  | 'discard-data'
  | SiteFaultKind;

/** The faults and commands that need two sites. */
export type SiteFaultKind =
  | 'link-cut'
  | 'link-slow'
  /** Like `purge`, but keeps what a switch in progress still has to send. */
  | 'site-purge'
  /** `holdfast site switch`, on a site that accepts writes. */
  | 'site-switch'
  /** `holdfast site promote --accept-loss`, on a site that does not. */
  | 'site-promote'
  | 'site-rejoin';

/**
 * The member that a fault targets, given as its role at that time or as its index. `there` means
 * the member that runs the statement that triggers the fault.
 */
export type Target = 'primary' | 'replica' | 'other-replica' | 'there' | 0 | 1 | 2;

/** Fires a fault just before or after the nth operator statement that contains `statement`. */
export interface Trigger {
  readonly statement: string;
  readonly nth: number;
  readonly when: 'before' | 'after';
}

/** A fault in a schedule. */
export interface Fault {
  /** When the fault starts, or when its trigger is armed, in simulated milliseconds. */
  readonly at: number;
  readonly on?: Trigger;
  readonly kind: FaultKind;
  readonly target: Target;
  /**
   * The operator that an operator fault targets. `there` means the operator whose statement
   * triggered the fault.
   */
  readonly operator: 0 | 1 | 'there';
  /** The site that a fault targets, by default the first. A trigger counts the statements of both. */
  readonly site?: 0 | 1;
  /** The fault's duration. */
  readonly forMs: number;
}

/** The complete input of a simulation run: its configuration, workload and faults. */
export interface Schedule {
  /** The seed for all random latencies and durations. */
  readonly seed: number;
  readonly operators: 1 | 2;
  /** Adds a standby site. Times count from when it has its copy. */
  readonly standby?: true;
  /**
   * Whether there is a Lease, as on Kubernetes. Its holder may kill the other operator's sessions.
   */
  readonly lease: boolean;
  readonly load: Load;
  /** Whether gateways read from the primary. They make a run slower. */
  readonly gateways?: boolean;
  readonly faults: readonly Fault[];
  /**
   * The index of a member with relay_log_recovery = ON, which discards its relay log at each start.
   */
  readonly forgetful?: 0 | 1 | 2;
  /** Members that run MySQL 8.4 until the faults are over, as during an upgrade. */
  readonly older?: readonly number[];
  /** Members that have no sync proxy. */
  readonly withoutProxy?: readonly number[];
  /** The number of transactions after which a relay log rotates. By default, there is no limit. */
  readonly relayLogSize?: number;
  /** If set, a replica's connection to the primary always breaks in the middle of a transaction. */
  readonly incomplete?: boolean;
  /**
   * The `mysql.durability` setting, by default `synced`. With `to-received` or `to-synced`, each
   * member starts in the other mode, and switches to the named mode when it restarts.
   */
  readonly durability?: 'received' | 'to-received' | 'to-synced';
  /** The maximum allowed time without an acknowledged write. */
  readonly gapMs?: number;
  /** The mean duration of a sync during `proxy-slow`. Default: random, up to 1.5 s. */
  readonly slowSyncMs?: number;
  /** The maximum allowed number of failovers. */
  readonly failovers?: number;
  /** The maximum allowed number of CLONE statements. */
  readonly clones?: number;
  /**
   * How a failed primary rejoins. `unsupported`: it never rewinds its binary log, and so may need a
   * clone. `required`: it must rewind, and any CLONE fails the run.
   */
  readonly rewind?: 'unsupported' | 'required';
}

/** The simulated time by which all faults have ended. */
export const HEALED_MS = 28_000;

/** Formats a fault for logs and reports. */
export function describeFault({ at, on, kind, target, operator, site, forMs }: Fault): string {
  const when =
    on === undefined
      ? `at ${(at / 1000).toFixed(3)} s`
      : `from ${(at / 1000).toFixed(3)} s, ${on.when} occurrence ${on.nth} of “${on.statement}”`;
  const whom = kind.startsWith('operator') ? `operator ${operator}` : String(target);
  return `${when}: ${kind} of ${whom}${site === undefined ? '' : ` on site ${site}`} for ${forMs} ms`;
}
