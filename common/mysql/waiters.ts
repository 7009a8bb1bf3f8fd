/**
 * Builds a query that returns a row if any session waits for a metadata lock on an object that one
 * of the given connections has locked, or for FLUSH TABLES. On a replica, that session is the applier.
 */
export const waitersOf = (ids: readonly number[]): string =>
  `SELECT 1 FROM performance_schema.metadata_locks held
  JOIN performance_schema.threads owner ON owner.THREAD_ID = held.OWNER_THREAD_ID
  JOIN performance_schema.metadata_locks wanted USING (OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME)
  WHERE owner.PROCESSLIST_ID IN (${ids.join()}) AND held.LOCK_STATUS = 'GRANTED'
    AND wanted.LOCK_STATUS = 'PENDING'
  UNION ALL SELECT 1 FROM performance_schema.threads
  WHERE PROCESSLIST_STATE = 'Waiting for table flush' LIMIT 1`;
