import { KeyReused, type Migration } from '../common/mysql-client/index.ts';

/**
 * The schema migration from holdfast 0.1.0. Processes of 0.1.0 may still run during a rolling
 * update. Each version has its own stored procedures, but both share the `idempotency_key` table,
 * so a request is applied once whichever version handles it. Delete this file when upgrades from
 * 0.1.0 are no longer supported.
 */

/**
 * Adds the `result` column. holdfast 0.1.0 writes `status` and newer versions write `result`, so
 * both columns need a default.
 */
const RESULTS = `ALTER TABLE idempotency_key
  ADD COLUMN result JSON NOT NULL
    DEFAULT (JSON_OBJECT('status', status, 'id', property_id, 'etag', HEX(etag))),
  ALTER COLUMN status SET DEFAULT 0`;

/**
 * The procedure that holdfast 0.1.0 calls to get the stored outcome of a retried write. This
 * version of the procedure reads the new `result` column.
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
 * The procedure that holdfast 0.1.0 calls to commit a write. A 0.1.0 process expects the result to
 * name the Redis server that holds its cached responses. This replacement procedure names no
 * server, which makes the 0.1.0 process bypass its cache.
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
 * Executes a write, and accepts either format of the request fingerprint that is stored with an
 * idempotency key. holdfast 0.1.0 included null fields in the fingerprint. The current format omits
 * them, so that a client can retry across a deployment that adds an optional field.
 * @param write receives the fields for the request fingerprint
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
      // Drop the batch insert procedure of holdfast 0.1.0, because that procedure cannot read the
      // new `result` column. Any 0.1.0 process that is still running falls back to writing rows one
      // by one.
      'DROP PROCEDURE IF EXISTS create_properties_v1',
    ],
  },
];
