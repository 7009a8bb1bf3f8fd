import { SITE_USER } from '../../mysql/sites.ts';
import { EPOCH_TABLE, FENCED_HOST } from '../../names.ts';
import type { Pool, Row } from '../connections/connections.ts';
import type { DriverError } from '../errors.ts';

/** The result of polling a member. */
export interface Status {
  /** When the member responded, in milliseconds on this process's monotonic clock. */
  readonly answeredAt: number;
  readonly serverUuid: string;
  /** Whether the member has both read_only and offline_mode turned off. */
  readonly writable: boolean;
  /** See {@link IS_STANDBY}. */
  readonly isStandby?: boolean;
  /** The member's epoch row: the epoch number and the UUID of that epoch's primary. */
  readonly epoch: { readonly number: number; readonly serverUuid: string };
  /** The member's replication channel, if it has one. */
  readonly channel?: {
    /** The UUID of the current or most recent replication source. */
    readonly sourceUuid: string;
    /** The receiver is connected, and the applier runs without an error. */
    readonly works: boolean;
    /**
     * Time since the last heartbeat or transaction from the source, on the member's own clock.
     * Absent if there was none.
     */
    readonly silentMs?: number;
  };
}

/**
 * An SQL condition for a standby member: it is online and read-only, and its channel points at
 * another site, whether or not its receiver runs. All its transactions are final.
 */
export const IS_STANDBY = `(@@global.read_only AND NOT @@global.offline_mode AND EXISTS (
  SELECT 1 FROM performance_schema.replication_connection_configuration
  WHERE CHANNEL_NAME = '' AND USER = '${SITE_USER}' AND HOST <> '${FENCED_HOST}'))`;

const STATUS_QUERY = `
SELECT @@server_uuid AS serverUuid, @@global.read_only + @@global.offline_mode AS barred,
  ${IS_STANDBY} AS isStandby,
  e.epoch AS epoch, e.server_uuid AS epochUuid, c.SOURCE_UUID AS sourceUuid,
  c.SERVICE_STATE = 'ON' AND a.SERVICE_STATE = 'ON' AND NOT EXISTS (
    SELECT 1 FROM performance_schema.replication_applier_status_by_worker w
    WHERE w.CHANNEL_NAME = '' AND w.LAST_ERROR_NUMBER <> 0) AS works,
  TIMESTAMPDIFF(MICROSECOND,
    GREATEST(c.LAST_HEARTBEAT_TIMESTAMP, c.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP),
    NOW(6)) DIV 1000 AS silentMs
FROM (SELECT 1) AS one
LEFT JOIN ${EPOCH_TABLE} e ON e.id = 1
LEFT JOIN performance_schema.replication_connection_status c ON c.CHANNEL_NAME = ''
LEFT JOIN performance_schema.replication_applier_status a ON a.CHANNEL_NAME = ''`;

/** Error numbers for an unknown database or table, or a missing privilege on it. */
const MISSING = new Set([1044, 1049, 1142, 1146]);

/**
 * Polls a member for its {@link Status}. An offline member refuses the connection.
 * @returns undefined if the member lacks the row that records the current primary (the epoch row).
 * Such a member cannot be the primary.
 * @throws the driver's error
 */
export async function askStatus(probe: Pool, deadlineMs: number): Promise<Status | undefined> {
  const row = await probe.lend({ deadlineMs }, (session) =>
    session.ask(STATUS_QUERY).catch((error: unknown) => {
      if (!MISSING.has((error as DriverError).errno ?? 0)) throw error;
      return undefined;
    }),
  );
  return row === undefined || row['epoch'] === null ? undefined : readStatus(row);
}

/**
 * An SQL expression for the first interval of untagged GTIDs with the member's own server UUID.
 * Tagged GTIDs are left out, because parsing thousands of tags is slow.
 */
const OWN_GTIDS = `COALESCE(CONCAT(@@server_uuid, REGEXP_SUBSTR(
  LEFT(SUBSTRING_INDEX(@@global.gtid_executed, @@server_uuid, -1), 50), '^:[0-9-]+')), '')`;

/**
 * An SQL expression for the GTID of the next transaction that originates on this member. A replica
 * writes nothing until it is promoted, so this GTID will belong to the transaction that records the
 * promotion.
 */
const NEXT_GTID = `SUBSTRING_INDEX(
  GTID_SUBTRACT(CONCAT(@@server_uuid, ':1-${Number.MAX_SAFE_INTEGER}'), ${OWN_GTIDS}), '-', 5)`;

/**
 * Waits until a replica is promoted, or until `waitMs` has passed. The caller must then poll to
 * learn which happened. A promotion commits a new epoch (failover counter), so the SQL waits for
 * the GTID of that commit. The SQL computes the GTID first, and skips the wait if the epoch has
 * already changed, so no promotion is missed. The wait is a separate statement, so that it holds no
 * metadata lock on the epoch table.
 * @throws the driver's error
 */
export async function waitForPromotion(
  probe: Pool,
  { epoch }: Status,
  { waitMs, deadlineMs }: { readonly waitMs: number; readonly deadlineMs: number },
): Promise<void> {
  const sql = `SET @next = ${NEXT_GTID}; SELECT epoch INTO @epoch FROM ${EPOCH_TABLE};
    DO IF(@epoch = ?, WAIT_FOR_EXECUTED_GTID_SET(@next, ?), 0)`;
  await probe.run(sql, [epoch.number, waitMs / 1000], { deadlineMs });
}

function readStatus(row: Row): Status {
  const { serverUuid, barred, isStandby, epoch, epochUuid, sourceUuid, works, silentMs } = row;
  const hasChannel = typeof sourceUuid === 'string' && sourceUuid !== '';
  return {
    answeredAt: performance.now(),
    serverUuid: String(serverUuid),
    writable: Number(barred) === 0,
    isStandby: Number(isStandby) === 1,
    epoch: { number: Number(epoch), serverUuid: String(epochUuid) },
    ...(hasChannel && {
      channel: {
        sourceUuid,
        works: Number(works) === 1,
        ...(silentMs !== null && { silentMs: Number(silentMs) }),
      },
    }),
  };
}
