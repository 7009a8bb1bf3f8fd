import { memoize } from '../../../common/async/memoize.ts';
import { parseGtidSet } from '../../../common/gtid/set.ts';
import {
  APPLIER_DEADLOCK,
  APPLIER_DEADLOCK_STATEMENT,
} from '../../../common/mysql/applier-deadlock.ts';
import { isSameLineage, lineageOf } from '../../../common/mysql/lineage.ts';
import { isSameEndpoint } from '../../../common/mysql/members.ts';
import { promiserOf } from '../../../common/mysql/promiser.ts';
import { FIRST_SITE, parseWriter, SITE_USER } from '../../../common/mysql/sites.ts';
import type { ProxyRoute } from '../../../common/mysql/sync-proxy.ts';
import { readMark } from '../../../common/mysql/unlogged-mark.ts';
import { EPOCH_CHANNEL, EPOCH_TABLE, FENCED_HOST, USERS } from '../../../common/names.ts';
import { OLD_EPOCH_TABLE } from '../../../common/upgrades/epoch-table.ts';
import type { EpochPromise, MemberStatus } from '../../decide/observation.ts';
import { readDurability } from '../durability.ts';
import { isElsewhere } from '../epoch-row.ts';
import { jsonObject } from '../json-object.ts';
import { errnoOf, type Row } from '../session.ts';
import { DURABLE, unsafeSettings } from '../settings.ts';
import { withCrashes } from './applier-crashes.ts';
import { FILTERS, gapIn } from './gap.ts';
import type { RawReceiver, RawStatus } from './raw-status.ts';

const STATUS = 'performance_schema.replication_connection_status';
const CONFIGURATION = 'performance_schema.replication_connection_configuration';
const APPLIER_STATUS = 'performance_schema.replication_applier_status';

/**
 * SQL for a timestamp's age in microseconds, by the member's own clock; NULL if it was never set.
 */
const age = (column: string): string =>
  `IF(${column} > '2000-01-01', TIMESTAMPDIFF(MICROSECOND, ${column}, NOW(6)), NULL)`;

const RECEIVER = `(SELECT ${jsonObject({
  state: 's.SERVICE_STATE',
  host: 'c.HOST',
  port: 'c.PORT',
  user: 'c.USER',
  auto: 'c.AUTO_POSITION',
  received: 's.RECEIVED_TRANSACTION_SET',
  errorNumber: 's.LAST_ERROR_NUMBER',
  error: 's.LAST_ERROR_MESSAGE',
  heartbeat: age('s.LAST_HEARTBEAT_TIMESTAMP'),
  queued: age('s.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP'),
  queueing: age('s.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP'),
  // Whether the receiver thread is writing to the relay log. The `queueing` timestamp alone does
  // not show this, because it is unset while a transaction's first or last binlog event is synced
  // to disk.
  writing: `EXISTS (SELECT 1 FROM performance_schema.threads t WHERE t.THREAD_ID = s.THREAD_ID
    AND (t.PROCESSLIST_STATE LIKE 'Queueing%' OR t.PROCESSLIST_STATE LIKE 'Flushing relay log%'))`,
})} FROM ${STATUS} s JOIN ${CONFIGURATION} c USING (CHANNEL_NAME) WHERE CHANNEL_NAME = '')`;

/** The last error of the applier's threads; null when there is none. */
const applierError = (table: string): string => `(SELECT MAX(LAST_ERROR_MESSAGE) FROM ${table}
  WHERE CHANNEL_NAME = '' AND LAST_ERROR_NUMBER > 0)`;

const APPLIER = `(SELECT ${jsonObject({
  running: 'SERVICE_STATE',
  error: `COALESCE(${applierError(`${APPLIER_STATUS}_by_worker`)},
    ${applierError(`${APPLIER_STATUS}_by_coordinator`)}, '')`,
  applying: `(SELECT MAX(${age('APPLYING_TRANSACTION_START_APPLY_TIMESTAMP')})
    FROM ${APPLIER_STATUS}_by_worker WHERE CHANNEL_NAME = '')`,
})} FROM ${APPLIER_STATUS} WHERE CHANNEL_NAME = '')`;

const PROMISE = `(SELECT ${jsonObject({ host: 'HOST', user: 'USER', mark: 'SSL_CA_PATH', guarantor: 'SSL_CRL_PATH', starts: 'SSL_CIPHER' })}
  FROM ${CONFIGURATION} WHERE CHANNEL_NAME = '${EPOCH_CHANNEL}')`;

/**
 * SQL that counts the sessions whose commit waits for an acknowledgment or the disk, and the
 * sessions that send transactions to a replica. The count scans all sessions, so it runs only on a
 * primary. It uses the Performance Schema, because INFORMATION_SCHEMA.PROCESSLIST needs a temporary
 * table and so fails on a full disk.
 */
const SESSIONS = `IF(@@global.rpl_semi_sync_source_enabled, (SELECT ${jsonObject({
  waiting: `COUNT(IF(COMMAND IN ('Query', 'Execute') AND STATE IN (
    'Waiting for semi-sync ACK from replica', 'waiting for handler commit'), 1, NULL))`,
  unacknowledged: "COUNT(IF(STATE = 'Waiting for semi-sync ACK from replica', 1, NULL))",
  // Count only the binlog dump threads of holdfast's own replicas. The operator treats sending as
  // commit progress, so counting a slow external binlog client could hide a hung commit.
  sending: `COUNT(IF(COMMAND = 'Binlog Dump GTID' AND STATE LIKE 'Sending%'
    AND USER = '${USERS.replication}', 1, NULL))`,
})} FROM performance_schema.processlist), NULL)`;

/**
 * SQL for a primary's disk activity. COUNT_MISC is used as the number of syncs, because most
 * operations that it counts are syncs.
 */
const DISK = `IF(@@global.rpl_semi_sync_source_enabled, (SELECT ${jsonObject({
  binlogBytes: "SUM(IF(EVENT_NAME = 'wait/io/file/sql/binlog', SUM_NUMBER_OF_BYTES_WRITE, 0))",
  syncs: `SUM(IF(EVENT_NAME IN ('wait/io/file/innodb/innodb_data_file',
    'wait/io/file/innodb/innodb_log_file'), COUNT_MISC, 0))`,
})} FROM performance_schema.file_summary_by_event_name), NULL)`;

const rowIn = (table: string): string =>
  `(SELECT ${jsonObject({
    epoch: 'epoch',
    member: 'member',
    serverUuid: 'server_uuid',
  })} FROM ${table})`;

/** Two GTID sets are outside the JSON, because with many tags its encoding takes most of a poll. */
const statement = (row: string): string =>
  `SELECT @@global.gtid_executed AS executed, @@global.gtid_purged AS purged, ${jsonObject({
    serverUuid: '@@global.server_uuid',
    version: '@@global.version',
    readOnly: '@@global.read_only',
    superReadOnly: '@@global.super_read_only',
    offline: '@@global.offline_mode',
    stopTimeout: '@@global.rpl_stop_replica_timeout',
    source: '@@global.rpl_semi_sync_source_enabled',
    trace: '@@global.rpl_semi_sync_replica_trace_level',
    sourceTrace: '@@global.rpl_semi_sync_source_trace_level',
    sessions: SESSIONS,
    disk: DISK,
    receiver: RECEIVER,
    applier: APPLIER,
    promise: PROMISE,
    row,
    filters: FILTERS,
    durable: jsonObject(Object.fromEntries(DURABLE.map((name) => [name, `@@global.${name}`]))),
  } satisfies Record<Exclude<keyof RawStatus, 'executed' | 'purged'>, string>)} AS status`;

/** A member's whole status in one row and one round trip. */
export const STATUS_STATEMENT = statement(rowIn(EPOCH_TABLE));
/** The status query for a member whose epoch row has yet to be moved. */
export const STATUS_STATEMENT_OLD = statement(rowIn(OLD_EPOCH_TABLE));
/** The status query for a member that has no epoch table yet. */
export const STATUS_STATEMENT_WITHOUT_ROW = statement('NULL');

/** Reads the result of a status query. */
export const rawStatusIn = ({ status, executed, purged }: Row = {}): RawStatus =>
  ({ ...(status as object), executed, purged }) as RawStatus;

type Run = (sql: string) => Promise<readonly Row[]>;

/**
 * Queries a member's status.
 * @param run runs one statement
 * @param members the number of members in the cluster
 * @param routes the routes of the member's own sync proxy
 * @throws whatever `run` throws
 */
export const askStatus = async (
  run: Run,
  members: number,
  routes: readonly ProxyRoute[] = [],
): Promise<MemberStatus> => withDeadlock(run, await queryStatus(run, members, routes));

/** An applier is checked for a deadlock once it has spent this long on one transaction, ms. */
const DEADLOCK_MS = 2000;

/** Reports a deadlocked applier as failed. MySQL itself would retry its transaction forever. */
async function withDeadlock(run: Run, status: MemberStatus): Promise<MemberStatus> {
  const { running, error, applyingMs = 0 } = status.applier;
  if (!running || error !== '' || applyingMs < DEADLOCK_MS) return status;
  const [row] = await run(APPLIER_DEADLOCK_STATEMENT).catch((failure: unknown) => {
    // A member that rejects this query, as for lack of a privilege, still has a valid status.
    if ((errnoOf(failure) ?? 0) > 0) return [];
    throw failure;
  });
  if (Number(row?.['deadlocked']) !== 1) return status;
  return { ...status, applier: { ...status.applier, error: APPLIER_DEADLOCK, isDeadlocked: true } };
}

async function queryStatus(
  run: Run,
  members: number,
  routes: readonly ProxyRoute[],
): Promise<MemberStatus> {
  const ask = async (sql: string): Promise<RawStatus | undefined> => {
    const [found] = await run(sql).catch((error: unknown) => {
      if (isElsewhere(error)) return [];
      throw error;
    });
    return found && rawStatusIn(found);
  };
  const now = await ask(STATUS_STATEMENT);
  if (now !== undefined && now.row !== null) return readStatus(now, members, routes);
  const old = await ask(STATUS_STATEMENT_OLD);
  if (old !== undefined && old.row !== null) {
    return { ...readStatus(old, members, routes), hasOldTable: true };
  }
  const [none] = await run(STATUS_STATEMENT_WITHOUT_ROW);
  return readStatus(rawStatusIn(none), members, routes);
}

/**
 * `rpl_semi_sync_replica_trace_level` is used as a flag. This non-default value means that the
 * member may have accepted writes since mysqld started.
 */
export const WROTE = 33;

/** The value that `close-clients.sh` gives to `rpl_stop_replica_timeout`, as a flag. */
const STOPPING = 31_535_999;

const NO_RECEIVER: RawReceiver = {
  state: 'OFF',
  host: '',
  port: 0,
  auto: '0',
  received: '',
  errorNumber: 0,
  error: '',
  heartbeat: null,
  queued: null,
  queueing: null,
  writing: false,
};
const PROMISED = /^epoch-(\d+)(-last-copy)?\.invalid$/;

/**
 * The value that marks a member as having errant transactions. It is stored as SOURCE_USER of the
 * member's `epoch` replication channel. Seven digits of the UUID are dropped, because SOURCE_USER
 * holds only 32 characters.
 */
export const errantPromiserOf = (serverUuid: string): string => ERRANT + lineageOf(serverUuid);

const ERRANT = 'errant-';

const isMarkedErrant = ({ promise, serverUuid }: RawStatus): boolean =>
  promise?.user.startsWith(ERRANT) === true && promise.user === errantPromiserOf(serverUuid);

/**
 * The value that marks a member for a re-seed, stored as SOURCE_USER of its `epoch` replication
 * channel.
 */
export const GIVEN_UP = 'wiped';

function readStatus(raw: RawStatus, members: number, routes: readonly ProxyRoute[]): MemberStatus {
  const receiver = raw.receiver ?? NO_RECEIVER;
  const isGivenUp = raw.promise?.user === GIVEN_UP;
  // After a failed CLONE the data is gone, but mysqld still reports its old received GTID set, so
  // ignore that set.
  const hasNothing = isGivenUp && raw.executed === '';
  const executed = parseGtidSet(raw.executed);
  const wroteSinceStart = raw.trace === WROTE;
  const { durability, guarantor, skipsSyncs } = readDurability(raw);
  const route = routes.find(({ proxy }) => isSameEndpoint(proxy, receiver));
  const isProxied = route !== undefined;
  const isFenced = receiver.host === FENCED_HOST;
  const isToPeer = receiver.user === SITE_USER && !isFenced;
  // A fenced or standby member acknowledges nothing, and sync_relay_log is set before it connects
  // to a primary.
  const isSyncOptional = skipsSyncs || isProxied || isFenced || isToPeer;
  return {
    serverUuid: raw.serverUuid,
    version: raw.version.replace(/-.*/, ''),
    executed,
    received: parseGtidSet(hasNothing ? '' : receiver.received),
    purged: parseGtidSet(raw.purged),
    readOnly: raw.readOnly !== 0,
    superReadOnly: raw.superReadOnly !== 0,
    offline: raw.offline !== 0,
    ...(raw.stopTimeout === STOPPING && { isStopping: true }),
    source: raw.source !== 0,
    wroteSinceStart,
    acknowledges: raw.durable.rpl_semi_sync_replica_enabled === 1,
    durability,
    guarantor,
    skipsSyncs,
    syncPeriod: raw.durable.sync_relay_log,
    receiver: { ...readReceiver(receiver, route), ...(isToPeer && { isToPeer }) },
    applier: withCrashes(readApplier(raw), raw, { executed, wroteSinceStart }),
    row: readRow(raw),
    hasOldTable: false,
    promise: readPromise(raw),
    isGivenUp,
    isMarkedErrant: isMarkedErrant(raw),
    mark: readMark(raw.promise?.mark ?? '', raw.serverUuid, isGivenUp),
    gap: gapIn(raw, executed),
    unsafe: unsafeSettings(raw.durable, members, isSyncOptional),
    ...readActivity(raw),
  };
}

function readRow({ row }: RawStatus): MemberStatus['row'] {
  if (row === null) return undefined;
  const { site, member } = parseWriter(row.member);
  return { ...row, member, ...(site !== FIRST_SITE && { site }) };
}

const readActivity = ({
  sessions,
  disk,
}: RawStatus): Pick<MemberStatus, 'waiting' | 'awaitsAcknowledgment' | 'sending' | 'disk'> => ({
  waiting: sessions?.waiting ?? 0,
  awaitsAcknowledgment: (sessions?.unacknowledged ?? 0) > 0,
  sending: (sessions?.sending ?? 0) > 0,
  disk: { binlogBytes: disk?.binlogBytes ?? 0, syncs: disk?.syncs ?? 0 },
});

const toMs = (microseconds: number | null): number | undefined =>
  microseconds === null ? undefined : Math.max(0, microseconds / 1000);

const readApplier = ({ applier }: RawStatus): MemberStatus['applier'] => ({
  running: applier?.running === 'ON',
  error: applier?.error ?? '',
  applyingMs: toMs(applier?.applying ?? null),
});

/** Memoized, because every poll needs it. */
const ownPromiser = memoize(1000, promiserOf);

function readPromise(raw: RawStatus): EpochPromise | undefined {
  const { promise, serverUuid } = raw;
  const [, epoch, lastCopy] = PROMISED.exec(promise?.host ?? '') ?? [];
  if (epoch === undefined) return undefined;
  const own = isSameLineage(promise?.user ?? '', ownPromiser(serverUuid)) || isMarkedErrant(raw);
  return { epoch: Number(epoch), own, isLastCopy: own && lastCopy !== undefined };
}

const STATES: Readonly<Record<string, MemberStatus['receiver']['state']>> = {
  ON: 'on',
  CONNECTING: 'connecting',
  OFF: 'off',
};

const ER_ACCESS_DENIED = 1045;

function readReceiver(
  {
    state,
    host,
    port,
    auto,
    errorNumber,
    error,
    heartbeat,
    queued,
    queueing,
    writing,
  }: RawReceiver,
  route: ProxyRoute | undefined,
): MemberStatus['receiver'] {
  const microseconds = Math.min(heartbeat ?? Infinity, queued ?? Infinity);
  const heardMs = toMs(microseconds === Infinity ? null : microseconds);
  return {
    state: STATES[state] ?? 'off',
    host: route?.source.host ?? host,
    port: route?.source.port ?? port,
    isProxied: route !== undefined,
    autoPosition: auto === '1',
    error,
    ...(state === 'CONNECTING' && errorNumber === ER_ACCESS_DENIED && { isRefused: true }),
    heardMs,
    queueingMs: toMs(queueing) ?? (writing ? heardMs : undefined),
  };
}
