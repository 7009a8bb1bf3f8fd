import type { Mysqld, Handler } from '../model.ts';
import { hasLongWriter, killLongWriter } from './long-writer.ts';
import { ER_LOCK_WAIT_TIMEOUT, ModelError, OK, type Done } from './protocol.ts';

/** Variables that have no effect in the model, which assumes that they are set correctly. */
const IGNORED = new Set([
  'clone_valid_donor_list',
  'clone_ssl_ca',
  'tls_version',
  'sync_binlog',
  'innodb_flush_log_at_trx_commit',
  'rpl_semi_sync_source_wait_no_replica',
  'rpl_semi_sync_source_wait_point',
  'rpl_semi_sync_source_timeout',
  'event_scheduler',
  'init_replica',
  'innodb_strict_mode',
  'innodb_buffer_pool_filename',
  'performance_schema_show_processlist',
]);

/**
 * Models SET GLOBAL for one or more variables. Enabling super_read_only waits for commits that lack
 * a semisync acknowledgment. The variable already reads as 1 during that wait.
 */
export const setGlobal: Handler = (mysqld, session, { sql, done }) => {
  if (/super_read_only = ON/.test(sql)) {
    becomeReadOnly(mysqld, session.lockWaitMs, done);
    return;
  }
  if (/GLOBAL read_only = ON/.test(sql) && !mysqld.readOnly && mysqld.hung.length > 0) {
    // Like super_read_only, enabling read_only waits for unacknowledged commits. The difference is
    // that KILL can interrupt this wait.
    const { running } = session;
    let over = false;
    if (running !== undefined)
      running.interrupt = (outcome) => {
        over = true;
        done(outcome);
      };
    mysqld.when(
      () => over || mysqld.hung.length === 0,
      () => {
        if (!over) assignAll(mysqld, sql, done);
      },
    );
    return;
  }
  assignAll(mysqld, sql, done);
};

function assignAll(mysqld: Mysqld, sql: string, done: Done): void {
  for (const [, name = '', value = ''] of sql.matchAll(/(?:GLOBAL )?(\w+) = ('[^']*'|\w+|\?)/g))
    assign(mysqld, name, value);
  mysqld.system.history?.note(
    mysqld.member.name,
    sql.replaceAll('SET GLOBAL ', '').replaceAll('GLOBAL ', '').toLowerCase(),
  );
  mysqld.settleWaiters();
  mysqld.system.checks.changed(mysqld.member);
  done(OK);
}

function assign(mysqld: Mysqld, name: string, value: string): void {
  switch (name) {
    case 'read_only':
      mysqld.readOnly = value === 'ON';
      if (!mysqld.readOnly) mysqld.superReadOnly = false;
      return;
    case 'super_read_only':
      mysqld.superReadOnly = false;
      return;
    case 'offline_mode':
      mysqld.offline = value === 'ON';
      if (mysqld.offline) killLongWriter(mysqld);
      if (mysqld.offline) mysqld.closeOffline();
      else mysqld.system.checks.letIn(mysqld.member);
      return;
    case 'rpl_semi_sync_source_enabled':
      mysqld.source = value === 'ON';
      mysqld.release();
      return;
    case 'rpl_semi_sync_source_wait_for_replica_count':
      mysqld.waitCount = Number(value);
      return;
    case 'rpl_semi_sync_replica_enabled':
      mysqld.replication.isSemiSync = value === 'ON';
      return;
    case 'sync_relay_log':
      mysqld.replication.syncPeriod = Number(value);
      return;
    case 'rpl_semi_sync_replica_trace_level':
      mysqld.trace = Number(value);
      return;
    default:
      if (!IGNORED.has(name))
        throw new ModelError(
          `The simulated mysqld has no variable ${name}: teach it to ` +
            'testing/simulation/mysql/variables.ts.',
        );
  }
}

function becomeReadOnly(mysqld: Mysqld, waitMs: number, done: Done): void {
  const { system, member } = mysqld;
  const before = mysqld.readOnly;
  let over = false;
  mysqld.superReadOnly = true;
  const isFree = (): boolean =>
    over ||
    (mysqld.hung.length === 0 && mysqld.waitingForDisk.size === 0 && !hasLongWriter(mysqld));
  mysqld.when(isFree, () => {
    if (over) return;
    over = true;
    mysqld.readOnly = mysqld.superReadOnly = true;
    system.history?.note(member.name, 'super_read_only = on');
    system.checks.changed(member);
    done(OK);
  });
  if (over) return;
  system.history?.note(member.name, 'super_read_only = on waits for pending commits');
  system.timeline.after(
    waitMs,
    () => {
      if (over) return;
      over = true;
      mysqld.superReadOnly = false;
      mysqld.readOnly = before;
      mysqld.settleWaiters();
      done(ER_LOCK_WAIT_TIMEOUT);
    },
    mysqld.process,
  );
}
