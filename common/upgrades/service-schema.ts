/*
 * The service's schema of release 0.1.0. It stored a write's outcome in three columns of
 * `idempotency_key`, and had a stored procedure for each kind of write.
 */

/** Computes `result` for the stored rows. New rows have no `status`, so it needs a default. */
const ADD_RESULT = `ALTER TABLE idempotency_key
  ADD COLUMN result JSON NOT NULL
    DEFAULT (JSON_OBJECT('status', status, 'id', property_id, 'etag', HEX(etag))),
  ALTER COLUMN status SET DEFAULT 0`;

/** Nothing calls these. A schema that an earlier release has migrated may keep some of them. */
const PROCEDURES = [
  'finish_write_v1',
  'replay_write_v1',
  'conclude_write_v1',
  'purge_idempotency_keys_v1',
  ...['create_property', 'create_properties', 'replace_property', 'delete_property'].flatMap(
    (name) => [`${name}_v1`, `${name}_v2`],
  ),
];

/** The migration to the current schema. It applies only to a schema that 0.1.0 has created. */
export const SCHEMA_UPGRADE = {
  name: 'from-0.1.0',
  after: '0001-tables',
  statements: [
    ADD_RESULT,
    'DROP TABLE IF EXISTS cache_generation',
    ...PROCEDURES.map((name) => `DROP PROCEDURE IF EXISTS ${name}`),
  ],
} as const;
