import { createHash } from 'node:crypto';

/**
 * Orders for the operator: `POST` to its status port, on loopback only, with the token as
 * `authorization: Bearer …`. The answer is JSON: `{ ok: true, text }`, or `{ ok: false, text }`
 * with the reason and a status of 4xx.
 */
export const OPERATOR_API = {
  /** Maintenance: the operator goes on observing, and changes nothing. */
  pause: '/pause',
  resume: '/resume',
  /** Makes another member the primary: any, or with `{ "to": "mysql-1" }` this one. */
  switchover: '/switchover',
  /**
   * A failover that loses transactions. Without a body, the answer is a {@link FailoverOffer}.
   * With `{ "plan": … }` of that offer it is carried out, unless something has changed.
   */
  failover: '/failover',
  /** Ends a client session: `{ "member": "mysql-0", "session": 42 }`. */
  kill: '/kill',
  /**
   * Copies the data of `{ "member": "mysql-1" }` to all members, with what is in no binary log.
   * Without `"confirm": "yes"`, the response only says what would be done.
   */
  keepData: '/data/keep',
  /** Re-seeds that member, whatever only it has. Takes the same body. */
  discardData: '/data/discard',
} as const;

/** Orders for the process that makes backups. */
export const BACKUP_API = {
  /** Makes a full copy. Answers when it was restored and compared. */
  copy: '/copy',
} as const;

/** An order for the operator. */
export interface Order {
  /** One of {@link OPERATOR_API}. */
  readonly path: string;
  readonly body?: unknown;
  /** Milliseconds for the whole of it. */
  readonly timeoutMs: number;
}

/** The operator's answer to an order that it has carried out. */
export interface OperatorResponse {
  readonly text: string;
  readonly [more: string]: unknown;
}

/** A failover with loss, for a person to decide on. */
export interface FailoverOffer {
  /** Everything in words, with the transactions that would be lost. */
  readonly text: string;
  /** The id of this offer. */
  readonly plan: string;
  /** The next primary. */
  readonly member: string;
  /** The transactions that would be lost: a GTID set, and their number. */
  readonly lost: string;
  readonly lostCount: number;
  /** Members that do not answer, and may have more transactions that would be lost. */
  readonly away: readonly string[];
}

/**
 * The token for {@link OPERATOR_API}. A web page in a browser on this machine does not have it.
 * @param operatorPassword password of the MySQL account of the operator
 */
export const operatorToken = (operatorPassword: string): string =>
  createHash('sha256').update(`holdfast operator api:${operatorPassword}`).digest('hex');
