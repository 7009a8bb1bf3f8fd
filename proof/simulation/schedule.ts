import type { Load } from './environment/clients.ts';

/** Every kind of fault. */
export type FaultKind =
  /** kill -9 of mysqld; it is started again after the time. */
  | 'kill'
  /** The machine is gone and says nothing; back after the time. */
  | 'power'
  /** SIGTERM as whatever starts mysqld gives it: clients closed first. */
  | 'stop'
  /** SIGSTOP for the time. */
  | 'freeze'
  /** All members are killed at once. */
  | 'outage'
  /** All machines lose power: what no relay log had synced is gone. */
  | 'blackout'
  /** Member and operators, clients, members cannot reach each other. */
  | 'isolate'
  /** Members cannot reach it, operators and clients can. */
  | 'isolate-from-members'
  /** The operators cannot reach it. */
  | 'isolate-from-operators'
  /** What it sends is held, what it gets is not. */
  | 'mute'
  | 'disk-hangs'
  /** Commits are logged, sent and acknowledged, but do not finish. */
  | 'commits-stall'
  /** Any primary has hundreds of running sessions, and copes. */
  | 'busy'
  /** They delay its commits and its status by seconds. */
  | 'overload'
  /** They delay everything, also its heartbeats. */
  | 'starvation'
  /** No table can grow, so the applier fails. The logs still have room. */
  | 'disk-full'
  /** Its data folder is lost, and made anew. */
  | 'lose-disk'
  /** Both replicas lose theirs, and the primary no longer has its first binlogs. */
  | 'lose-replicas'
  | 'clock-jump'
  /** The applier fails at what comes next, for ever. */
  | 'applier-breaks'
  /** The applier takes its time. */
  | 'lag'
  /** Old binlogs are removed on every member. */
  | 'purge'
  | 'slow-network'
  | 'operator-kill'
  | 'operator-pause'
  /** The operator reaches no member. */
  | 'operator-isolate'
  /** Whoever has the lease loses it. */
  | 'lease-lost'
  | 'switchover'
  /** root writes with sql_log_bin = 0. */
  | 'unlogged-write'
  /** root adds another server's GTIDs to gtid_purged. */
  | 'declare-gtids'
  /** root runs RESET BINARY LOGS AND GTIDS. */
  | 'reset-gtids'
  /** An acknowledgement of a position from before that reset arrives. */
  | 'stale-ack'
  /** `holdfast data keep` and `holdfast data discard`. */
  | 'keep-data'
  | 'discard-data';

/** Which member: by what it is when the fault comes, or where the awaited statement runs. */
export type Target = 'primary' | 'replica' | 'other-replica' | 'there' | 0 | 1 | 2;

/**
 * When an operator's statement comes that contains a text, for the so-manieth time, just before or
 * after it has effect.
 */
export interface Trigger {
  readonly statement: string;
  readonly nth: number;
  readonly when: 'before' | 'after';
}

/** One fault. */
export interface Fault {
  /** From here on, ms. */
  readonly at: number;
  readonly on?: Trigger;
  readonly kind: FaultKind;
  readonly target: Target;
  /** Of operators: which; with a trigger `there` is whoever sent the statement. */
  readonly operator: 0 | 1 | 'there';
  /** ms. */
  readonly forMs: number;
}

/** All that happens in one run. */
export interface Schedule {
  /** Of the times that everything takes. */
  readonly seed: number;
  readonly operators: 1 | 2;
  /** As on Kubernetes: its holder may end another's sessions. */
  readonly lease: boolean;
  readonly load: Load;
  readonly faults: readonly Fault[];
  /**
   * A member whose relay_log_recovery is ON: at each start it throws away what it received and has
   * not applied.
   */
  readonly forgetful?: 0 | 1 | 2;
  /** Members that run MySQL 8.4 until the faults are over, as during an upgrade. */
  readonly older?: readonly number[];
  /** Every connection from a replica to a primary ends in the middle of a transaction. */
  readonly incomplete?: boolean;
  /** Default: synced. With `to-`, members begin in the other mode, and change when they restart. */
  readonly durability?: 'received' | 'to-received' | 'to-synced';
  /** Writes must never stop for longer, ms. */
  readonly gapMs?: number;
  /** There must be no more failovers than this. */
  readonly failovers?: number;
  /** `unsupported`: the members have the scripts of release 0.3.0. `required`: none may be cloned. */
  readonly rewind?: 'unsupported' | 'required';
}

/** By then all faults are over, ms. */
export const HEALED_MS = 28_000;

/** A fault in words. */
export function describeFault({ at, on, kind, target, operator, forMs }: Fault): string {
  const when =
    on === undefined
      ? `at ${(at / 1000).toFixed(3)} s`
      : `from ${(at / 1000).toFixed(3)} s, ${on.when} occurrence ${on.nth} of “${on.statement}”`;
  const whom = kind.startsWith('operator') ? `operator ${operator}` : String(target);
  return `${when}: ${kind} of ${whom} for ${forMs} ms`;
}
