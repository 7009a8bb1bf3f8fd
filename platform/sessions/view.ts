import type { ClientSession, Forecast } from '../../common/deployment/sessions-api.ts';

/** The lock for which a session waits. */
export interface LockWait {
  readonly lock: 'row' | 'metadata' | 'named';
  /** The table or the lock's name, if it is known. */
  readonly object: string | null;
  /**
   * The `thread` of each session on the same member that holds the lock or is ahead in its queue.
   * 0 is a transaction without a session, such as a prepared XA transaction.
   */
  readonly holders: readonly number[];
}

/** A client of a gateway, or another connection to a member that blocks or waits for a lock. */
export interface SessionView extends Omit<ClientSession, 'id' | 'port' | 'failover'> {
  /**
   * Null for a direct connection, and for a client of a gateway that is in `missing`. Then `id`,
   * `port` and `failover` are null too.
   */
  readonly gateway: string | null;
  readonly id: number | null;
  readonly port: ClientSession['port'] | null;
  readonly failover: Forecast | null;
  /** The age of its InnoDB transaction. Null if it has used no table, or the age is unknown. */
  readonly transactionSeconds: number | null;
  readonly waitsFor: LockWait | null;
  /** The number of sessions that wait for this one, directly or through others. */
  readonly blocks: number;
}

/** A process whose part of the list is missing. */
export interface Missing {
  /** A gateway's sessions are missing. For a member or an operator, the lock waits are. */
  readonly kind: 'gateway' | 'mysql' | 'operator';
  readonly name: string;
  /** Null for a gateway, which serves all shards. */
  readonly shard: number | null;
  /** Follows the name, as in "gateway-1 did not respond: …". */
  readonly problem: string;
}

/**
 * The result of `holdfast sessions`. It has client addresses and statements, so show it only to
 * administrators. Clients control its strings, so escape them for display.
 */
export interface SessionsView {
  /** When the list was read, ISO 8601. */
  readonly at: string;
  /** The installation's number of shards. */
  readonly shards: number;
  /** The gateways that have listed their sessions. */
  readonly gateways: readonly string[];
  readonly missing: readonly Missing[];
  /**
   * Most important first: blockers, waiters, sessions that a failover would close or abort, running
   * statements, open transactions, and then idle sessions.
   */
  readonly sessions: readonly SessionView[];
}
