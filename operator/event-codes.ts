import { HEALTH_EVENTS } from '../common/health/events.ts';

const info = (description: string) => ({ level: 'info', description }) as const;
/** Defines an event at warning level, which may need an administrator's attention. */
const warning = (description: string) => ({ level: 'warning', description }) as const;

/** All events of the operator. Programs match on these codes: never rename or reuse one. */
export const EVENT_CODES = {
  PRIMARY_CHANGE_STARTED: info('A failover or switchover has started. The text gives the reason.'),
  LONG_WRITER: info('A planned change of the primary found a long statement or large transaction.'),
  ROLLBACK_DEFERRED: warning(
    'A planned change interrupted a long writer, and did not await its rollback.',
  ),
  GATEWAYS_DRAINED: info('Before a switchover, the gateways hold new transactions.'),
  PRIMARY_DRAINED: info('The old primary has stopped accepting writes, so that replicas catch up.'),
  MEMBERS_FENCED: info('A quorum has stopped replicating from the old primary.'),
  ELECTION_WAITING: info('The election waits for members to apply their relay logs.'),
  PRIMARY_ELECTED: info('A member was chosen as the new primary.'),
  EPOCH_RECORDED: info('The new primary has committed its epoch row.'),
  PRIMARY_WRITABLE: info('The new primary accepts writes.'),
  PRIMARY_PROMOTED: info('A failover, a switchover or the first start is complete.'),
  PRIMARY_CHANGE_FAILED: warning('A failover or switchover failed, and will be retried.'),
  RECOVERY_REFUSED: warning(
    'Automatic recovery is unsafe or impossible. The text gives the remedy.',
  ),
  DATA_LOSS_ACCEPTED: warning(
    'An administrator ran `holdfast failover` or `site promote` with `--accept-loss`.',
  ),
  SITE_HANDED_OVER: info('This site has recorded that only the other site may accept writes.'),
  SITE_UNREACHABLE: warning('The other site has not responded for ten seconds.'),
  SITE_REACHABLE: info('The other site responds again.'),
  SITE_DIVERGED: warning('A member of a standby has transactions that the writable site lacks.'),
  MEMBER_DEMOTED: info('A former primary has disconnected its clients and is read-only.'),
  DEMOTION_FAILED: warning('A member did not become read-only, so mysqld is restarted.'),
  LAST_COPY: warning('Only one member has data. Writes wait until another is re-seeded.'),
  SOURCE_DELAY_REMOVED: warning('`SOURCE_DELAY` was removed from a replica that a failover needs.'),
  CLIENTS_DISCONNECTED: warning('Clients of a replica held locks that delayed a failover.'),
  PARTIAL_TRANSACTION: info('A member rolls back a partially received transaction.'),
  PARTIAL_TRANSACTION_STUCK: warning('A partially received transaction still holds row locks.'),
  REPLICATION_STARTED: info('A member replicates from the primary.'),
  REPLICATION_START_FAILED: warning('A member could not start replicating from the new primary.'),
  SYNC_PROXY_BYPASSED: warning(
    'A replica cannot use its sync proxy, so it replicates more slowly.',
  ),
  SYNC_PROXY_CONNECTED: info('A replica has moved from a direct connection to its sync proxy.'),
  APPLIER_FAILED: warning(
    'The applier of a replica has stopped with an error, is deadlocked, or keeps crashing mysqld.',
  ),
  ERRANT_TRANSACTIONS: warning('A member has transactions that the primary never had.'),
  REWIND_RESTART: info('An old primary with hung commits is killed, so that it can be rewound.'),
  REWIND_STARTED: info(
    'An old primary drops unacknowledged commits. The text says where they are saved.',
  ),
  REWIND_SKIPPED: info('A crashed member cannot be rewound safely, and may need a re-seed.'),
  BINLOGS_PURGED: info('A member needs transactions that the primary has purged.'),
  REPAIR_POSTPONED: warning(
    'The repair of a member failed or is not yet safe, and will be retried.',
  ),
  RESEED_REQUIRED: warning(
    'A member has lost its GTID history, has a replication filter, or cannot follow the other site.',
  ),
  RESEED_INTERRUPTED: info('An earlier re-seed of a member did not finish.'),
  RESEED_RESTART: info('A member is restarted to preserve its last binary log before a re-seed.'),
  ERRANT_TRANSACTIONS_SAVED: info("A member's errant transactions are saved in `binlogs-kept`."),
  RESEED_STARTED: info("CLONE has started to replace a member's data."),
  RESEED_COMPLETED: info("CLONE has replaced a member's data."),
  UNLOGGED_DATA: warning('A member may have data that is in no binary log, and is not re-seeded.'),
  DATA_VERIFIED: info('A comparison of all tables has found the same rows on all members.'),
  TABLES_VERIFIED: info('Tables that DDL has rebuilt have the same rows on all members.'),
  DATA_DIFFERS: warning("A replica's rows differ from the primary's, so it is re-seeded."),
  UNVERIFIED_PRIMARY: warning("The elected member may not have the last primary's rows."),
  DATA_KEEP_REQUESTED: warning('An administrator ran `holdfast data keep`.'),
  TABLE_CONVERTING: info('`holdfast data keep` converts a table to InnoDB.'),
  DATA_KEEP_COMPLETED: info(
    '`holdfast data keep` has copied the data to all members. Take a full backup.',
  ),
  DATA_DISCARD_REQUESTED: warning('An administrator ran `holdfast data discard`.'),
  MEMBER_UNRESPONSIVE: warning('A member has not responded to the operator for five seconds.'),
  MEMBER_RESPONDS: info('That member responds again.'),
  WRITES_BLOCKED: warning('A lock, a limit or the disk blocks writes on the primary.'),
  APPLIER_BLOCKED: warning('A lock or the disk blocks the applier thread of a replica.'),
  SESSIONS_EVICTED: warning(
    "Client sessions were killed because they blocked a replica's applier.",
  ),
  VOLUME_LOW: warning(
    "Purging cannot free enough of a member's volume. The text says what uses it.",
  ),
  VOLUME_RECOVERED: info('That volume has enough space again.'),
  BINLOGS_PURGED_FOR_SPACE: info('A member purges binary logs before they expire, to free space.'),
  REPLICA_BINLOGS_PURGED: warning('To free space, binary logs that a replica lacks were purged.'),
  BINLOG_READERS_DISCONNECTED: warning('A client held binary logs that had to be purged.'),
  UNARCHIVED_BINLOGS_PURGED: warning(
    'To free space, binary logs that the backup archive lacks were purged.',
  ),
  GATEWAY_LEASE_REVOKED: info(
    'A gateway stopped sending heartbeats. Any sessions that it still had were closed.',
  ),
  SESSION_KILLED: info(
    'An administrator ran `holdfast kill`, or a lost gateway had left sessions.',
  ),
  SCHEDULED_EVENTS_ENABLED: info("MySQL's scheduled events were enabled on the primary."),
  SCHEDULED_EVENT_UNKNOWN: warning(
    'A scheduled event stays disabled: its earlier state is unknown.',
  ),
  SCHEDULED_EVENT_INTERRUPTED: warning(
    'A one-time event is not repeated on a new primary, and its work may be incomplete.',
  ),
  SCHEDULED_EVENTS_FAILED: warning('Enabling or recording scheduled events failed.'),
  EXPIRY_NEAR: warning('A certificate or a password expires soon. Repeated daily.'),
  EXPIRY_PASSED: warning('A certificate or a password has expired. Repeated daily.'),
  OPERATOR_PAUSED: info('An administrator ran `holdfast pause`.'),
  OPERATOR_RESUMED: info('An administrator ran `holdfast resume`.'),
  OPERATOR_STALLED: warning('The operator was starved of CPU, which delays failure detection.'),
  PROCESS_IMPAIRED: warning(`Kubernetes: ${HEALTH_EVENTS.PROCESS_IMPAIRED}`),
  PROCESS_RECOVERED: info(`Kubernetes: ${HEALTH_EVENTS.PROCESS_RECOVERED}`),
  PROCESS_WITHDRAWN: warning(`Kubernetes: ${HEALTH_EVENTS.PROCESS_WITHDRAWN}`),
  PROCESS_RETURNED: info(`Kubernetes: ${HEALTH_EVENTS.PROCESS_RETURNED}`),
  SECRET_RESTORED: warning('Kubernetes: the deleted Secret with the passwords was recreated.'),
  CERTIFICATES_ISSUED: info('Kubernetes: new server certificates were issued.'),
  VOLUME_EXPANSION_REQUESTED: info('Kubernetes: a claim was raised to `storage.growTo`.'),
  VOLUME_EXPANSION_REFUSED: warning('Kubernetes: the API server refused to expand a claim.'),
  UPGRADE_REFUSED: warning('Kubernetes: the running release is too old for a rolling upgrade.'),
  POD_REPLACED: warning('Kubernetes: a pod and its volume are replaced, as requested.'),
  POD_REPLACEMENT_REFUSED: warning('Kubernetes: replacing a pod and its volume would be unsafe.'),
} as const;

export type EventCode = keyof typeof EVENT_CODES;

/** The event codes that have the given level, `info` or `warning`. */
export type CodeOfLevel<Level> = {
  [Code in EventCode]: (typeof EVENT_CODES)[Code]['level'] extends Level ? Code : never;
}[EventCode];
