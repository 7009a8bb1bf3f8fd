import { createHash } from 'node:crypto';

/**
 * The operator's command endpoints. Each takes a `POST` on the status port, from loopback only,
 * with the token as `authorization: Bearer …`. The JSON response is `{ ok: true, text }`, or a 4xx
 * status with `{ ok: false, text }` and the reason in `text`.
 */
export const OPERATOR_API = {
  /** Pauses the operator for maintenance: it keeps observing, but changes nothing. */
  pause: '/pause',
  resume: '/resume',
  /** Lets the scheduled events run that a restore has held. */
  releaseEvents: '/release-events',
  /** Makes another member the primary. The optional body `{ "to": "mysql-1" }` selects it. */
  switchover: '/switchover',
  /**
   * Forces a failover with data loss, in two requests. A request without a body changes nothing,
   * and returns a {@link FailoverOffer}. A second request with the offer's `{ "plan": … }` performs
   * the failover, unless the cluster's state has changed since the offer.
   */
  failover: '/failover',
  /**
   * Compares the rows of all members. Responds within seconds with a {@link Verification}. Repeat the
   * request with its `{ "since": … }` until the comparison has ended.
   */
  verify: '/verify',
  /** Ends a client session: `{ "member": "mysql-0", "session": 42 }`. */
  kill: '/kill',
  /** Reads the members' transactions and locks, for `holdfast sessions`. Changes nothing. */
  locks: '/locks',
  /** Sums the members' statement digests, for `holdfast sessions --statements`. Changes nothing. */
  statements: '/statements',
  /**
   * Makes one member's data authoritative, including changes that bypassed the binlog, by copying
   * it to the others. The body is `{ "member": "mysql-1" }`. Without `"confirm": "yes"`, this is a
   * dry run.
   */
  keepData: '/data/keep',
  /** Re-seeds a member, discarding any data that only it has. Takes the same body as `keepData`. */
  discardData: '/data/discard',
  /** Records a standby site, `{ "address": "HOST:PORT" }`, and returns `id` and `standbyId`. */
  inviteSite: '/site/invite',
  /** Changes the other site's address. Takes the same body as `inviteSite`. */
  moveSite: '/site/address',
  removeSite: '/site/remove',
  /** Hands the writes to the other site. */
  switchSite: '/site/switch',
  /** Makes a standby writable by force. Without `"confirm": "yes"`, this is a dry run. */
  promoteSite: '/site/promote',
  /** Re-seeds a standby that has diverged. Takes the same body as `promoteSite`. */
  rejoinSite: '/site/rejoin',
} as const;

/** The command endpoints of the backup process. */
export const BACKUP_API = {
  /** Takes a full backup, and responds once it is verified. */
  copy: '/copy',
  /** Uploads the latest binary logs without waiting for the interval. */
  upload: '/upload',
  /** Declares that the installation has moved, and is no copy. */
  adopt: '/adopt',
} as const;

/** A command to send to the operator. */
export interface OperatorCommand {
  /** One of {@link OPERATOR_API}. */
  readonly path: string;
  readonly body?: unknown;
  /** The timeout for the whole request. */
  readonly timeoutMs: number;
}

/** The operator's response to a successful command. */
export interface OperatorResponse {
  readonly text: string;
  readonly [more: string]: unknown;
}

/** The progress or the result of a comparison of all members. */
export interface Verification extends OperatorResponse {
  /** `failed`: a replica differs, or could not be compared. */
  readonly state: 'running' | 'waiting' | 'equal' | 'failed';
  /** Identifies the comparison in the next request. */
  readonly since: number;
}

/** A proposed failover with data loss, which an administrator must confirm. */
export interface FailoverOffer {
  /** A description for the user, including the transactions that would be lost. */
  readonly text: string;
  /** The ID with which this offer is confirmed. */
  readonly plan: string;
  /** The member that would be promoted. */
  readonly member: string;
  /** The transactions that would be lost: a GTID set, and their number. */
  readonly lost: string;
  readonly lostCount: number;
  /** Unreachable members, which may have further transactions that would be lost. */
  readonly away: readonly string[];
}

/**
 * Derives the token for {@link OPERATOR_API}. It prevents a web page in a local browser from
 * sending commands.
 * @param operatorPassword the password of the operator's MySQL account
 */
export const operatorToken = (operatorPassword: string): string =>
  createHash('sha256').update(`holdfast operator api:${operatorPassword}`).digest('hex');
