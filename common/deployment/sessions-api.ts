import { createHash } from 'node:crypto';

/**
 * Lists a gateway's sessions, on its metrics port. It serves only loopback clients that send
 * {@link sessionsToken} as `authorization: Bearer …`.
 */
export const SESSIONS_PATH = '/sessions';

export const TOKEN_PREFIX = 'holdfast gateway sessions:';

/** @param servicePassword the password of the gateway's MySQL account on shard 0 */
export const sessionsToken = (servicePassword: string): string =>
  createHash('sha256').update(`${TOKEN_PREFIX}${servicePassword}`).digest('hex');

/** What a failover would do to a session now. */
export interface Forecast {
  /** `abort`: the connection stays open, and its transaction gets error 1213. */
  readonly outcome: 'continue' | 'abort' | 'close';
  /** Why the session would be aborted or closed; null if it would continue. */
  readonly reason: string | null;
  /** What can make the outcome worse, and is known only at or after the failover. */
  readonly risks: readonly string[];
}

/** The risk of a session that may have logged in with the older of its account's two passwords. */
export const USES_OLD_PASSWORD = 'closed once the old password of its account is discarded';
export const UNCHECKED_PASSWORD = 'closed if its password has changed, which could not be checked';

/** A client of a gateway. Clients control its strings, so escape them for display. */
export interface ClientSession {
  readonly shard: number;
  /** The connection ID of the gateway's greeting, which `KILL` accepts through any gateway. */
  readonly id: number;
  readonly port: 'write' | 'read';
  /** The client's address and port. */
  readonly client: string;
  readonly user: string;
  readonly database: string | null;
  /**
   * The arguments of `holdfast kill`: the member, and the connection ID there. Both are null while
   * the session has no connection to a member.
   */
  readonly member: string | null;
  readonly thread: number | null;
  /** `held`: its command waits in the gateway for a member. `binlog`: it streams the binary log. */
  readonly state: 'idle' | 'running' | 'held' | 'binlog';
  /** The time since its command began, or since it became idle. */
  readonly seconds: number;
  readonly inTransaction: boolean;
  /**
   * The beginning of the running statement, or of the last one of an idle session's transaction.
   * Anything that may be a password is removed.
   */
  readonly statement: string | null;
  readonly failover: Forecast;
}

/** The response at {@link SESSIONS_PATH}. */
export interface GatewaySessions {
  readonly sessions: readonly ClientSession[];
}
