import { KeyReused, type Migration } from '../mysql-client/index.ts';

/**
 * The migration from version 0.1.0. Processes of 0.1.0 may still run during a rolling update. They
 * use their own procedures but the same `idempotency_key` table, so a request is applied once
 * whichever version handles it. Delete this file when upgrades from 0.1.0 are no longer supported.
 */

/**
 * Adds defaults, so that rows from 0.1.0 get a `result`, and rows from newer versions a `status`.
 */
const RESULTS = `ALTER TABLE idempotency_key
  ADD COLUMN result JSON NOT NULL
    DEFAULT (JSON_OBJECT('status', status, 'id', property_id, 'etag', HEX(etag))),
  ALTER COLUMN status SET DEFAULT 0`;

/**
 * The procedure with which holdfast 0.1.0 returns a retried write's stored outcome, changed to read
 * the new `result` column.
 */
const REPLAY = `CREATE PROCEDURE replay_write_v1(IN the_key BINARY(32), IN the_body BINARY(32))
BEGIN
  DECLARE first_body BINARY(32);
  DECLARE first_result JSON;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  START TRANSACTION;
  UPDATE idempotency_key SET replays = replays + 1 WHERE key_hash = the_key;
  IF ROW_COUNT() = 0 THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'The key was deleted in this moment; try again';
  END IF;
  SELECT body_hash, result INTO first_body, first_result
    FROM idempotency_key WHERE key_hash = the_key;
  IF first_body = the_body THEN
    CALL finish_write_v1(JSON_VALUE(first_result, '$.status'), JSON_VALUE(first_result, '$.id'),
      UNHEX(JSON_VALUE(first_result, '$.etag')), TRUE);
  ELSE
    CALL finish_write_v1(422, NULL, NULL, TRUE);
  END IF;
END`;

/**
 * The procedure that 0.1.0 calls to commit a write. It also returns which Redis server may hold
 * cached responses. Returning none makes 0.1.0 bypass its cache.
 */
const FINISH = `CREATE PROCEDURE finish_write_v1(
  IN the_status SMALLINT UNSIGNED, IN the_id BIGINT UNSIGNED, IN the_etag BINARY(16),
  IN is_replay BOOLEAN)
BEGIN
  DECLARE the_epoch BIGINT UNSIGNED;
  SELECT epoch INTO the_epoch FROM epoch WHERE id = 1 AND server_uuid = @@server_uuid;
  IF the_epoch IS NULL THEN
    SIGNAL SQLSTATE '45000'
      SET MYSQL_ERRNO = 1836, MESSAGE_TEXT = 'This member is not the primary of its epoch';
  END IF;
  COMMIT;
  SELECT the_status AS status, the_id AS id, HEX(the_etag) AS etag, is_replay AS replay,
    the_epoch AS epoch, 0 AS generation, 'off' AS redisRunId;
END`;

const OLD_FIELDS = new Set([
  'address',
  'suburb_name',
  'property_type',
  'bedrooms',
  'bathrooms',
  'carparks',
  'land_size',
  'price',
  'sold_time',
  'link',
]);

/**
 * Executes a write whose key may have been stored by 0.1.0, which also hashed null fields.
 * @param write receives the fields for the request fingerprint. Null fields are omitted, so that a
 * client can retry across a deployment that adds an optional field
 * @throws KeyReused when the stored fingerprint matches neither format
 */
export async function withEitherHash<T>(
  values: object,
  write: (fields: readonly unknown[]) => Promise<T>,
): Promise<T> {
  const fields = Object.entries(values);
  const given = fields.filter(([, value]) => value !== null);
  try {
    return await write(given);
  } catch (error) {
    const old = fields.filter(([name, value]) => value !== null || OLD_FIELDS.has(name));
    if (!(error instanceof KeyReused) || old.length === given.length) throw error;
    return write(old);
  }
}

export const UPGRADE: readonly Migration[] = [
  {
    name: 'from-0.1.0',
    after: '0001-tables',
    statements: [
      RESULTS,
      'DROP PROCEDURE IF EXISTS replay_write_v1',
      REPLAY,
      'DROP PROCEDURE IF EXISTS finish_write_v1',
      FINISH,
      'DROP TABLE IF EXISTS cache_generation',
      // Drop the batch procedure of 0.1.0, which cannot read the new `result` column. Processes of
      // 0.1.0 then write rows one by one.
      'DROP PROCEDURE IF EXISTS create_properties_v1',
    ],
  },
];
