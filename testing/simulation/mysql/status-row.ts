import { RECEIVED_TRACE_LEVEL } from '../../../common/mysql/durability.ts';
import type { RawStatus } from '../../../operator/mysql/status/raw-status.ts';
import type { ModelMember, Mysqld } from '../model.ts';

const DURABLE = {
  relay_log_recovery: 0,
  sync_binlog: 1,
  innodb_flush_log_at_trx_commit: 1,
  rpl_semi_sync_source_wait_for_replica_count: 1,
  rpl_semi_sync_source_timeout: 315_360_000_000,
  rpl_semi_sync_source_wait_point: 'AFTER_SYNC',
  rpl_semi_sync_source_wait_no_replica: 1,
  gtid_mode: 'ON',
  log_bin: 1,
  log_replica_updates: 1,
  skip_replica_start: 1,
} as const;
const STATES = { on: 'ON', connecting: 'CONNECTING', off: 'OFF' } as const;

/** Sessions in the middle of a commit, including the applier's and those that were killed. */
const waiting = ({ hung, waitingForDisk }: Mysqld): number => waitingForDisk.size + hung.length;

/** Builds the result of the operator's status query for a running member. */
export function statusOf(member: ModelMember): RawStatus {
  const { disk, mysqld } = member;
  if (mysqld === undefined) throw new Error(`${member.name} does not run: it has no status.`);
  const { replication } = mysqld;
  const heard = replication.heardMs();
  const {
    queueingSince,
    applier: { applyingMs },
  } = replication;
  return {
    serverUuid: disk.uuid,
    version: member.version,
    executed: disk.executed.text,
    purged: disk.purged.text,
    readOnly: Number(mysqld.readOnly),
    superReadOnly: Number(mysqld.superReadOnly),
    offline: Number(mysqld.offline),
    source: Number(mysqld.source),
    trace: mysqld.trace,
    sourceTrace: replication.durability === 'received' ? RECEIVED_TRACE_LEVEL : 32,
    // `sending` is always 0: simulated transactions are small, so none is ever partly sent to a
    // replica.
    sessions: mysqld.source
      ? { waiting: waiting(mysqld), unacknowledged: mysqld.hung.length, sending: 0 }
      : null,
    disk: null,
    receiver:
      disk.source === undefined
        ? null
        : {
            state: STATES[replication.receiver],
            host: (disk.source.proxy ?? disk.source).host,
            port: (disk.source.proxy ?? disk.source).port,
            user: disk.source.user ?? '',
            auto: disk.source.autoPosition ? '1' : '0',
            received: disk.received.text,
            errorNumber: replication.receiverError.number,
            error: replication.receiverError.text,
            heartbeat: heard === undefined ? null : heard * 1000,
            queued: null,
            writing: false,
            queueing:
              queueingSince === undefined
                ? null
                : (member.system.timeline.now - queueingSince) * 1000,
          },
    applier:
      disk.source === undefined
        ? null
        : {
            running: replication.applier.running ? 'ON' : 'OFF',
            error: replication.applier.error,
            applying: applyingMs === undefined ? null : applyingMs * 1000,
          },
    promise: disk.promise ?? null,
    row: disk.row ?? null,
    durable: {
      ...DURABLE,
      relay_log_recovery: Number(member.isForgetful),
      rpl_semi_sync_source_wait_for_replica_count: mysqld.waitCount,
      rpl_semi_sync_replica_enabled: Number(replication.isSemiSync),
      sync_relay_log: replication.syncPeriod,
    },
  };
}

/** Returns a status in the columns of the status query. */
export const asRow = ({ executed, purged, ...status }: RawStatus) => ({ executed, purged, status });
