import { isSameEndpoint, type Endpoint } from '../../../common/mysql/members.ts';
import { EPOCH_CHANNEL, FENCED_HOST } from '../../../common/names.ts';
import type { Mysqld, Handler } from '../model.ts';
import type { Source } from './disk.ts';
import { OK, type Done, type Outcome } from './protocol.ts';

/**
 * The simulation checks that a majority of the members is reachable whenever the operator fences a
 * member. A member counts as reachable if it was reachable within this many milliseconds.
 */
const LATELY_MS = 3000;
/**
 * If a fencing statement arrives more than this many milliseconds after it was sent, the simulation
 * does not check that a majority of the members is reachable. Members may have become unreachable
 * in the meantime.
 */
const LATE_MS = 1000;
/** How long it takes to stop a receiver that waits for a frozen proxy to forward the greeting. */
const GREETING_MS = 2000;
const mustStop = (thread: 'IO' | 'SQL'): Outcome => ({
  errno: 3021,
  message:
    `This operation cannot be performed with a running replica ${thread} thread; run STOP ` +
    'REPLICA first',
});

/**
 * Models STOP REPLICA, for both threads or only the receiver. Stopping the applier waits for any
 * commit in flight. Killing the session neither ends that wait nor releases the session's lock. The
 * conformance test verifies this against real MySQL.
 */
export const stopReplica: Handler = (mysqld, session, { sql, done }) => {
  const { replication, system, member } = mysqld;
  if (sql.includes('IO_THREAD')) {
    const awaitsGreeting =
      replication.receiver === 'connecting' &&
      member.disk.source?.proxy !== undefined &&
      member.proxy.process.pausedAt !== undefined;
    replication.stopReceiver();
    replication.stoppedAt = session.running?.sentAt ?? system.timeline.now;
    system.history?.note(member.name, 'stops its receiver');
    if (awaitsGreeting) system.timeline.after(GREETING_MS, () => done(OK), mysqld.process);
    else done(OK);
    return;
  }
  replication.applier.beginNothing();
  const stop = (): void =>
    mysqld.when(
      () => !replication.applier.isCommitting,
      () => {
        replication.stopReceiver();
        replication.applier.stop();
        system.history?.note(member.name, 'stops receiver and applier');
        done(OK);
      },
    );
  const { stopDelayMs } = replication.applier;
  if (stopDelayMs === 0) return stop();
  system.history?.note(member.name, 'waits for the rest of a transaction before its applier stops');
  system.timeline.after(stopDelayMs, stop, mysqld.process);
};

/** Models RESET REPLICA, which discards the relay log and keeps the source. */
export const resetReplica: Handler = ({ member, replication, system }, _, { done }) => {
  if (replication.receiver !== 'off') return done(mustStop('IO'));
  if (replication.applier.running) return done(mustStop('SQL'));
  system.checks.dropped(member);
  member.dropRelay();
  return done(OK);
};

/** Models START REPLICA for the receiver, the applier or both. */
export const startReplica: Handler = (mysqld, _, { sql, done }) => {
  const { replication, system, member } = mysqld;
  if (member.disk.source === undefined) {
    done({ errno: 1200, message: 'The server is not configured as replica' });
    return;
  }
  if (!sql.includes('SQL_THREAD')) replication.startReceiver();
  if (!sql.includes('IO_THREAD')) replication.applier.start();
  const threads = [
    ...(sql.includes('SQL_THREAD') ? [] : ['receiver']),
    ...(sql.includes('IO_THREAD') ? [] : ['applier']),
  ];
  system.history?.note(
    member.name,
    `starts its ${threads.join(' and ')}, source ${member.disk.source.host}`,
  );
  system.checks.changed(member);
  done(OK);
};

/**
 * Models CHANGE REPLICATION SOURCE. On the default channel, the statement discards the relay log if
 * the applier is stopped. On the `epoch` channel, which never runs, the statement only stores the
 * operator's failover state.
 */
export const changeSource: Handler = (mysqld, session, { sql, values, done }) => {
  const { member, replication, system } = mysqld;
  if (sql.endsWith(`FOR CHANNEL '${EPOCH_CHANNEL}'`)) {
    changePromise(mysqld, sql, done);
    return;
  }
  const host = /SOURCE_HOST = '([^']*)'/.exec(sql)?.[1] ?? String(values[0]);
  const auto = sql.includes('SOURCE_AUTO_POSITION = 1');
  if (replication.receiver !== 'off') done(mustStop('IO'));
  else if (auto && replication.applier.running) done(mustStop('SQL'));
  else {
    if (!replication.applier.running) {
      system.checks.dropped(member);
      member.dropRelay();
    }
    const isLate =
      system.timeline.now - Math.min(session.running?.sentAt ?? 0, replication.stoppedAt) > LATE_MS;
    if (host === FENCED_HOST && !isLate && system.initialized && !followsFenced(mysqld))
      system.checks.fenced(
        member,
        system.members.filter(
          (one) =>
            one.reachable(session.toPeer.to, LATELY_MS) &&
            system.timeline.now - (one.respondedAt.get(session.toPeer.to) ?? -Infinity) < LATELY_MS,
        ),
      );
    const port = sql.includes('SOURCE_PORT')
      ? Number(values[1])
      : (member.disk.source?.port ?? 3306);
    const user = sql.includes('SOURCE_USER = ?') ? String(values[2]) : member.disk.source?.user;
    storeSource(mysqld, { host, port, user }, auto);
    done(OK);
  }
};

function storeSource(
  { member, system }: Mysqld,
  { user, ...endpoint }: Endpoint & Pick<Source, 'user'>,
  enablesAutoPosition: boolean,
): void {
  const route = member.proxy.routes.find(({ proxy }) => isSameEndpoint(proxy, endpoint));
  const { host, port } = route?.source ?? endpoint;
  const autoPosition = enablesAutoPosition || member.disk.source?.autoPosition === true;
  member.disk.source = { host, port, user, autoPosition, proxy: route?.proxy };
  const via = route === undefined ? '' : ', through its sync proxy';
  system.history?.note(member.name, `changes its replication source to ${host}${via}`);
}

/**
 * Whether the member's replication source is a fenced replica instead of a primary. The operator
 * sets this up only to roll back a partially received transaction, so no client write depends on
 * that replication connection.
 */
function followsFenced({ member, system }: Mysqld): boolean {
  const index = system.addresses.findIndex(({ host }) => host === member.disk.source?.host);
  const source = system.members[index]?.disk;
  return source?.source?.host === FENCED_HOST && source.row?.serverUuid !== source.uuid;
}

function changePromise({ member, system }: Mysqld, sql: string, done: Done): void {
  const before = member.disk.promise;
  if (before === undefined && sql.includes('RELAY_LOG_POS')) {
    done({ errno: 1380, message: 'Failed initializing relay log position' });
    return;
  }
  const host = /SOURCE_HOST = '([^']*)'/.exec(sql)?.[1] ?? before?.host ?? '';
  const unlogged = /SOURCE_SSL_CAPATH = '([^']*)'/.exec(sql)?.[1];
  const guarantor = /SOURCE_SSL_CRLPATH = '([^']*)'/.exec(sql)?.[1];
  const starts = /SOURCE_SSL_CIPHER = '([^']*)'/.exec(sql)?.[1];
  member.disk.promise = {
    host,
    user: /SOURCE_USER = '([^']*)'/.exec(sql)?.[1] ?? before?.user ?? '',
    mark: unlogged ?? before?.mark ?? '',
    guarantor: guarantor ?? before?.guarantor ?? '',
    starts: starts ?? before?.starts ?? '',
  };
  if (starts !== undefined) return done(OK);
  if (guarantor !== undefined) {
    system.history?.note(member.name, `its guarantor is ${guarantor || 'cleared'}`);
    return done(OK);
  }
  if (unlogged !== undefined) {
    system.history?.note(
      member.name,
      `its mark for unlogged data is ${unlogged.split('|')[0] ?? ''}`,
    );
    return done(OK);
  }
  const mark = sql.includes("'errant-") ? 'is marked as errant' : 'leaves the quorum';
  system.history?.note(
    member.name,
    sql.includes('SOURCE_HOST') ? `promises ${host.split('.')[0] ?? ''}` : mark,
  );
  done(OK);
}
