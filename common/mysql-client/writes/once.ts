import { hash, randomUUID } from 'node:crypto';
import { escape } from 'mysql2';
import { EPOCH_TABLE } from '../../names.ts';
import { systemClock } from '../async.ts';
import type { Results, Row } from '../connections/connections.ts';
import { InvalidInput, KEY_DELETED } from '../errors.ts';
import type { Log } from '../log.ts';
import { isRawSql } from '../statements/values.ts';
import type { Position } from '../topology/position.ts';
import type { Primary, Topology } from '../topology/topology.ts';

/**
 * Exactly-once writes.
 *
 * Each write is one transaction that ends with {@link commitOnce}, whose stored procedure inserts
 * the idempotency key and commits. If the key already exists, the write is a retry: the procedure
 * rolls the write back and returns the result of the first attempt.
 *
 * For a retry, the procedure also increments a counter and commits, so that every result waits for
 * a replica's acknowledgment. A replaced primary gets no acknowledgments, and so cannot return a
 * result.
 */

/** Creates the idempotency key table and the procedure. Every statement is idempotent. */
export const SCHEMA: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS idempotency_key (
    key_hash BINARY(32) NOT NULL PRIMARY KEY,
    body_hash BINARY(32) NOT NULL COMMENT 'of everything else that the write asks for',
    result JSON NOT NULL,
    replays INT UNSIGNED NOT NULL DEFAULT 0,
    created_at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP COMMENT 'UTC',
    KEY idempotency_key_by_age (created_at)
  )`,
  `CREATE PROCEDURE IF NOT EXISTS commit_once_v2(
    IN the_key BINARY(32), IN the_request BINARY(32), IN the_result JSON,
    IN the_epoch BIGINT UNSIGNED)
  BEGIN
    -- A caller that has found the key already has no result of its own.
    DECLARE is_known BOOLEAN DEFAULT the_key IS NOT NULL AND the_result IS NULL;
    DECLARE first_request BINARY(32) DEFAULT the_request;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

    -- A batch has claimed its keys already, and passes NULL.
    IF the_key IS NOT NULL AND NOT is_known THEN
      BEGIN
        DECLARE CONTINUE HANDLER FOR 1062 SET is_known = TRUE;
        INSERT INTO idempotency_key (key_hash, body_hash, result)
          VALUES (the_key, the_request, the_result);
      END;
    END IF;

    IF is_known THEN
      ROLLBACK;
      START TRANSACTION;
      UPDATE idempotency_key SET replays = replays + 1 WHERE key_hash = the_key;
      IF ROW_COUNT() = 0 THEN
        SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '${KEY_DELETED}';
      END IF;
      SELECT body_hash, result INTO first_request, the_result
        FROM idempotency_key WHERE key_hash = the_key;
    END IF;

    IF the_epoch IS NULL THEN
      SIGNAL SQLSTATE '45000'
        SET MYSQL_ERRNO = 1836, MESSAGE_TEXT = 'This member is not the primary of its epoch';
    END IF;
    COMMIT;
    SELECT the_result AS result, is_known AS isReplay, first_request <> the_request AS isOther,
      the_epoch AS epoch;
  END`,
];

/**
 * The session variables of a transaction. If the client freezes, the server closes the connection
 * after three idle seconds, which releases the locks.
 */
export const IN_TRANSACTION = 'wait_timeout = 3, last_insert_id = 0';

/**
 * The statement that follows the commit in the same packet. The write counts as confirmed only if
 * this statement succeeds too. During shutdown, MySQL can report success for a commit that no
 * replica has, but then executes no further statement.
 */
const END = 'SET wait_timeout = 120, @holdfast_locks = RELEASE_ALL_LOCKS()';

/**
 * Builds the SQL that ends every write: it stores the idempotency key and commits. After the
 * deadline that admission.ts has set, the procedure gets no epoch, and therefore rolls back.
 * @param values SQL for the key hash, the request fingerprint and the result
 */
export const commitOnce = (values: string): string =>
  `CALL commit_once_v2(${values}, (
    SELECT epoch FROM ${EPOCH_TABLE} WHERE id = 1 AND server_uuid = @@server_uuid
      AND (UNIX_TIMESTAMP(SYSDATE(6)) > @holdfast_deadline) IS NOT TRUE)); ${END}`;

/** Renews the epoch lease while no replica can be queried, as a retry of one reserved key. */
export const CONFIRMING_COMMIT = `START TRANSACTION; ${commitOnce("REPEAT(x'00', 32), REPEAT(x'00', 32), 'null'")}`;

/** The SHA-256 hashes of a write's idempotency key and of its request fingerprint. */
export interface Claim {
  readonly key: Buffer;
  /** The hash of a second idempotency key for the same write, stored in the same transaction. */
  readonly alias?: Buffer;
  readonly request: Buffer;
}

const sha256 = (text: string): Buffer => hash('sha256', text, 'buffer');

/**
 * A JSON.stringify replacer that lets different requests get different hashes. Without it,
 * JSON.stringify throws on a BigInt, and serializes every Set, Map and raw SQL fragment as `{}`.
 */
function distinguishable(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}`;
  if (value instanceof Set || value instanceof Map) return [...value];
  return isRawSql(value) ? { sql: value.toSqlString() } : value;
}

/**
 * Hashes a write's idempotency key and content.
 * @param once the caller's idempotency key. Default: a random key
 * @param request the write's content, which must be identical whenever the key is reused
 * @param alias another key that identifies the same write
 * @throws InvalidInput for a key that different writes could share by accident, such as a blank one
 */
export function claim(once: string | undefined, request: unknown, alias?: string): Claim {
  return {
    key: hashKey(once ?? randomUUID(), 'once'),
    ...(alias !== undefined && alias !== once && { alias: hashKey(alias, 'alias') }),
    request: sha256(JSON.stringify(request, distinguishable)),
  };
}

function hashKey(key: unknown, option: string): Buffer {
  if (typeof key === 'string' && key.trim() !== '' && key.isWellFormed()) return sha256(key);
  throw new InvalidInput(
    `The idempotency key (${option}) must be a non-blank, well-formed string.` +
      ' Omit it if the write has none',
  );
}

/**
 * Returns the idempotency keys under which an earlier attempt of a write may be stored: `key`, and
 * then the optional `alias`. If both are stored, the
 * result under `key` is used.
 */
export const keysOf = ({ key, alias }: Claim): readonly Buffer[] => (alias ? [key, alias] : [key]);

/**
 * Formats bytes as an SQL literal, for statements that are appended to the caller's SQL. A `?`
 * placeholder would be unsafe there: if the caller passed too many values, one of them would fill
 * the placeholder.
 */
export const hexLiteral = (bytes: Buffer): string => `X'${bytes.toString('hex')}'`;

/**
 * Builds the SQL that stores a write's idempotency key and commits. The SQL also stores the
 * optional `alias`. If an earlier attempt has stored the
 * alias, the SQL fails with a duplicate-key error, and `Writer.confirmRefusal` looks up that
 * attempt's result.
 * @param result SQL for the result; evaluated once
 */
export function commitClaim({ key, alias, request }: Claim, result: string): string {
  const claimed = `${hexLiteral(key)}, ${hexLiteral(request)}`;
  if (alias === undefined) return commitOnce(`${claimed}, ${result}`);
  const stored = `(SELECT result FROM idempotency_key WHERE key_hash = ${hexLiteral(alias)})`;
  return `INSERT INTO idempotency_key (key_hash, body_hash, result)
    VALUES (${hexLiteral(alias)}, ${hexLiteral(request)}, ${result});
    ${commitOnce(`${claimed}, ${stored}`)}`;
}

/** The outcome of a write. */
export interface Written<T> {
  readonly result: T;
  /** The idempotency key was already stored: this is the result of the first attempt. */
  readonly isReplay: boolean;
  /** The commit's replication position. A read at this position or a later one sees the write. */
  readonly position: Position;
}

/** The results of a packet that ended with {@link commitOnce}. */
export interface Commit {
  readonly sets: Results['sets'];
  /** The row that the stored procedure returned. */
  readonly row: Row;
  readonly position: Position;
}

/**
 * Extracts the commit procedure's row and the commit's replication position from a write's results.
 * @throws Error when nothing was committed
 */
export function readCommit({ sets, gtid }: Results, { serverUuid, pool }: Primary): Commit {
  const row = sets.at(-1)?.[0];
  const n = Number(gtid?.split(':').at(-1));
  if (row?.['epoch'] === undefined || !Number.isSafeInteger(n)) {
    throw new Error(
      `The write on ${pool.member.name} returned no GTID. Check that gtid_mode is ON`,
    );
  }
  return { sets, row, position: { epoch: Number(row['epoch']), serverUuid, n } };
}

/** Maps each property name of the result to an SQL expression. */
export type Returning = Readonly<Record<string, string>>;

/** `{ id: 'id' }` → `JSON_OBJECT('id', id)`. */
export const toJsonObject = (returning: Returning): string =>
  `JSON_OBJECT(${Object.entries(returning)
    .map(([name, sql]) => `${escape(name)}, ${sql}`)
    .join(', ')})`;

/** Maximum number of keys deleted per transaction. It is small, so that writers are not blocked. */
const PURGED_AT_ONCE = 500;
/** Delay before the next purge, depending on whether more expired keys may remain. */
const PURGE_PAUSE_MS = { more: 50, none: 60_000 };

export interface PurgeOptions {
  readonly topology: Topology;
  /** Retention of idempotency keys, in hours. */
  readonly keepHours: number;
  readonly log: Log;
  /** Stops the purge loop. */
  readonly signal: AbortSignal;
}

/**
 * Deletes expired keys until the signal is aborted. A failed DELETE is retried in the next round.
 */
export async function purgeKeys({ topology, keepHours, log, signal }: PurgeOptions): Promise<void> {
  const sql = `DELETE FROM idempotency_key WHERE created_at < NOW() - INTERVAL ? HOUR
    ORDER BY created_at LIMIT ${PURGED_AT_ONCE}`;
  while (!signal.aborted) {
    const deleted = await topology
      .primary()
      ?.writes.run(sql, [keepHours], { deadlineMs: 2000, signal })
      .catch((error: unknown) =>
        log.debug({ err: error }, 'Cannot purge expired idempotency keys'),
      );
    const isDone = deleted?.affectedRows !== PURGED_AT_ONCE;
    const pauseMs = isDone ? PURGE_PAUSE_MS.none * Math.random() : PURGE_PAUSE_MS.more;
    await systemClock.sleep(pauseMs, signal).catch(() => undefined);
  }
}
