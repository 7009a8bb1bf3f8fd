import { APPLIER_DEADLOCK_STATEMENT } from '../../../common/mysql/applier-deadlock.ts';
import { USERS } from '../../../common/names.ts';
import { BUSY_GATEWAY_STATEMENT } from '../../../operator/act/drain-gateways.ts';
import {
  APPLIER_ERRORS_STATEMENT,
  APPLIER_THREADS_STATEMENT,
} from '../../../operator/mysql/applier.ts';
import { BACKTICKS_STATEMENT, PREPARED_STATEMENT } from '../../../operator/mysql/before-clone.ts';
import { TRIAL_CLONE_STATEMENT, XA_COUNT_STATEMENT } from '../../../operator/mysql/clone.ts';
import {
  CLONER,
  RELEASE_CLONE_LOCK,
  TAKE_CLONE_LOCK,
} from '../../../operator/mysql/locks/member-lock.ts';
import {
  KILL_STATEMENT,
  COMMAND_STATEMENT,
  REQUESTS_STATEMENT,
} from '../../../operator/mysql/rewind-messages.ts';
import {
  TABLESPACES_STATEMENT,
  VOLUME_STATEMENT,
} from '../../../operator/mysql/status/disk-space.ts';
import { FILE_CHECK_STATEMENT } from '../../../operator/mysql/status/file-check.ts';
import { PAGE_IO_STATEMENT, WAITS_STATEMENT } from '../../../operator/mysql/status/file-io.ts';
import {
  CATALOG_STATEMENT,
  SESSIONS_STATEMENT,
  VARIABLES_STATEMENT,
} from '../../../operator/mysql/status/inspection.ts';
import { LOAD_STATEMENT } from '../../../operator/mysql/status/load.ts';
import { THREADS_STATEMENT } from '../../../operator/mysql/status/process-list.ts';
import {
  STATUS_STATEMENT,
  STATUS_STATEMENT_OLD,
  STATUS_STATEMENT_WITHOUT_ROW,
} from '../../../operator/mysql/status/status.ts';
import {
  TRANSACTIONS_STATEMENT,
  WRITERS_STATEMENT,
} from '../../../operator/mysql/status/writers.ts';
import { WORKERS_STATEMENT } from '../../../operator/scheduler/statements.ts';
import { STREAMS_STATEMENT } from '../../../operator/site/statements.ts';
import type { Mysqld, Handler } from '../model.ts';
import {
  applierErrors,
  COORDINATOR_ID,
  killApplier,
  applierThreads,
} from './applier-statements.ts';
import { addPurged } from './bypass.ts';
import { clone, mayChange, releaseCloneLock, takeCloneLock, trialClone } from './clone.ts';
import { checkFiles, fullDisks } from './full-disk.ts';
import { latestEpoch, read } from './gateway-reads.ts';
import { afterTable, listWaits, pageCounters } from './hung-files.ts';
import { killedWriters, listTransactions, listWriters } from './long-writer.ts';
import { sampleLoad, whenAdmitted } from './overload.ts';
import { type ServerSession, type Statement, OK, ModelError } from './protocol.ts';
import { rotateRelayLog } from './relay-log.ts';
import { changeSource, resetReplica, startReplica, stopReplica } from './replica-statements.ts';
import { listRequests, requestKill, setCommand } from './rewind.ts';
import { asRow, statusOf } from './status-row.ts';
import { setGlobal } from './variables.ts';
import { commitNothing, find, write, writeEpochRow, writeSchema } from './writes.ts';

/** The duration range of a state-changing statement. */
const TAKES_MS = [0.1, 4] as const;
const SCHEMA_DIRECTORY_EXISTS = {
  errno: 3678,
  message: "Schema directory './holdfast' already exists",
};
const NO_SUCH_TABLE = { errno: 1146, message: "Table 'holdfast_operator.epoch' doesn't exist" };

/** Creates a handler that immediately returns one row. */
const respond =
  (row: (mysqld: Mysqld) => Readonly<Record<string, unknown>>): Handler =>
  (mysqld, _, { done }) =>
    done({ rows: [row(mysqld)] });

/**
 * Wraps a statement handler so that it blocks while the simulated disk hangs. Process list queries
 * are wrapped too, because the simulation assumes the worst case.
 */
const afterDisk =
  (handler: Handler): Handler =>
  (mysqld, session, statement) =>
    whenAdmitted(mysqld, () => handler(mysqld, session, statement));

/** Assumes the worst case, in which a primary's status query also blocks on a hung disk. */
const status =
  (handler: Handler): Handler =>
  (mysqld, session, statement) =>
    (mysqld.source ? afterDisk(handler) : handler)(mysqld, session, statement);

const wholeStatus: Handler = ({ member }, _, { done }) =>
  done(member.disk.hasTable ? { rows: [asRow(statusOf(member))] } : NO_SUCH_TABLE);

const getLock: Handler = (mysqld, session, { values, done }) => {
  session.mark = String(values[1]);
  const got = mysqld.lockHolder === undefined || mysqld.lockHolder === session;
  if (got) mysqld.lockHolder = session;
  done({ rows: [{ got: Number(got), cloner: mysqld.cloner?.session.id ?? null }] });
};

const holders: Handler = ({ lockHolder, sessions }, _, { values, done }) => {
  const marked = [...sessions.values()].find(({ mark }) => mark !== '' && mark === values[1]);
  done({ rows: [{ id: lockHolder?.id ?? null, marked: marked?.id ?? null }] });
};

const setSession: Handler = (_, session, { sql, done }) => {
  const seconds = (name: string, now: number): number =>
    Number(new RegExp(`${name} = (\\d+)`).exec(sql)?.[1] ?? now / 1000) * 1000;
  session.waitTimeoutMs = seconds('wait_timeout', session.waitTimeoutMs);
  session.lockWaitMs = seconds('lock_wait_timeout', session.lockWaitMs);
  done(OK);
};

const kill: Handler = (mysqld, session, { sql, values, done }) => {
  const victim = mysqld.sessions.get(Number(values[0] ?? sql.split(' ')[1]));
  if (victim === undefined) done({ errno: 1094, message: 'Unknown thread id' });
  else {
    if (victim.user === USERS.operator && victim.peer !== session.peer)
      mysqld.system.checks.ended(
        mysqld.member,
        mysqld.system.lease.heldLately(session.peer.name, mysqld.system.timeline.now),
      );
    mysqld.endSession(victim);
    done(OK);
  }
};

/** Lists the client sessions, for the SHOW PROCESSLIST in `demote.ts`. */
const clients: Handler = (mysqld, _, { done }) => {
  const found = [...mysqld.sessions.values()].filter(
    ({ user, killed }) => user === USERS.service && !killed,
  );
  const rows = found.map(({ id, user }) => ({ Id: id, User: user, Command: 'Query' }));
  done({ rows: [...rows, ...killedWriters(mysqld)] });
};

/**
 * Handles the operator's query for a partially received transaction (`half-received.ts`). In the
 * simulation, such a transaction never reaches an applier worker. The query therefore finds it only
 * by checking an earlier stage: the receiver (QUEUEING_TRANSACTION) or the coordinator
 * (PROCESSING_TRANSACTION).
 */
const leftOver: Handler = ({ member }, _, { sql, done }) => {
  const isSeen = member.disk.endsIncomplete && /(?:QUEUEING|PROCESSING)_TRANSACTION/.test(sql);
  done({ rows: [{ left_over: Number(isSeen) }] });
};

const sleep: Handler = (_, session, { done }) => {
  if (session.running !== undefined) session.running.interrupt = done;
};

const createDatabase: Handler = (mysqld, session, statement) => {
  if (mysqld.member.disk.hasLeftovers) statement.done(SCHEMA_DIRECTORY_EXISTS);
  else writeSchema(mysqld, session, statement);
};

const flushRelayLog: Handler = ({ member }, _, { done }) => {
  rotateRelayLog(member);
  done(OK);
};

/**
 * Models SHOW BINARY LOG STATUS. Each transaction counts as 1 MB, so that the operator sees both
 * small and large binary logs.
 */
const binlogStatus = respond(({ member: { disk } }) => ({
  Position: (disk.log.length - disk.lastLogFrom) * 1e6,
}));

/** Rotates the binary log after the commits in flight have completed. */
const flushBinlog: Handler = (mysqld, _, { done }) =>
  mysqld.when(
    () => mysqld.hung.length === 0,
    () => {
      const { disk } = mysqld.member;
      disk.lastLogFrom = disk.log.length;
      done(OK);
    },
  );

const restart: Handler = (mysqld, _, { done }) => {
  done(OK);
  mysqld.stop();
};

/** Statements that run without a simulated delay, and do not require the member's lock. */
const QUERIES: readonly (readonly [beginning: string, Handler])[] = [
  [STATUS_STATEMENT, status(wholeStatus)],
  [STATUS_STATEMENT_OLD, (_, __, { done }) => done(NO_SUCH_TABLE)],
  [
    STATUS_STATEMENT_WITHOUT_ROW,
    status(respond(({ member }) => asRow({ ...statusOf(member), row: null }))),
  ],
  [VARIABLES_STATEMENT, ({ variablesInfo }, _, { done }) => done({ rows: variablesInfo })],
  // The operator's search for unsafe tables finds none, because all simulated tables are InnoDB
  // with a primary key.
  [CATALOG_STATEMENT, (_, __, { done }) => done({ rows: [] })],
  [BACKTICKS_STATEMENT, (_, __, { done }) => done({ rows: [] })],
  [PREPARED_STATEMENT, (_, __, { done }) => done({ rows: [] })],
  [SESSIONS_STATEMENT, (_, __, { done }) => done({ rows: [] })],
  // The simulation has no scheduled events.
  [WORKERS_STATEMENT, (_, __, { done }) => done({ rows: [] })],
  // The simulation has no gateways, so none is ever reported as busy.
  [BUSY_GATEWAY_STATEMENT, respond(() => ({ busy: 0 }))],
  [REQUESTS_STATEMENT, listRequests],
  [STREAMS_STATEMENT, respond((mysqld) => ({ streams: mysqld.system.link?.streamsFrom(mysqld) }))],
  ['DO 0', (_, __, { done }) => done(OK)],
  ['DO SLEEP(', sleep],
  ['SET SESSION ', setSession],
  ['SELECT GET_LOCK(?, 0) AS got', getLock],
  [
    'SELECT IS_FREE_LOCK(?) AS free',
    respond(({ lockHolder }) => ({ free: Number(lockHolder === undefined) })),
  ],
  ['SELECT IS_USED_LOCK(?) AS id', holders],
  [TAKE_CLONE_LOCK, takeCloneLock],
  [RELEASE_CLONE_LOCK, releaseCloneLock],
  [CLONER, respond(({ cloner }) => ({ cloner: cloner?.session.id ?? null }))],
  [
    APPLIER_DEADLOCK_STATEMENT,
    respond(({ replication }) => ({ deadlocked: Number(replication.applier.isDeadlocked) })),
  ],
  [APPLIER_ERRORS_STATEMENT, applierErrors],
  [APPLIER_THREADS_STATEMENT, applierThreads],
  [`KILL ${COORDINATOR_ID}`, killApplier],
  [TRIAL_CLONE_STATEMENT, trialClone],
  [VOLUME_STATEMENT, respond(({ member }) => ({ free: fullDisks.has(member) ? 0 : 1e10 }))],
  [TABLESPACES_STATEMENT, respond(() => ({ total: 1e9, user: 9e8 }))],
  ['KILL ', kill],
  ['SHOW BINARY LOG STATUS', binlogStatus],
  ['SHOW PROCESSLIST', afterDisk(clients)],
  [
    "SELECT QUEUEING_TRANSACTION <> '' AS half",
    respond(({ member }) => ({ half: Number(member.disk.endsIncomplete) })),
  ],
  ['SELECT EXISTS (SELECT 1', leftOver],
  [
    'SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate',
    respond(() => ({ done: 0, estimate: 1 })),
  ],
  [
    'SELECT epoch, server_uuid = @@global.server_uuid AS own FROM',
    respond(({ member: { disk } }) => ({
      epoch: disk.row?.epoch,
      own: Number(disk.row?.serverUuid === disk.uuid),
    })),
  ],
  [
    'SELECT (SELECT COUNT(*) FROM information_schema.schemata',
    respond(
      ({
        member: {
          disk: { hasTable },
        },
      }) => ({ service: Number(hasTable), operator: Number(hasTable) }),
    ),
  ],
  // In the simulation, the global read lock is a no-op. There are no readers with locks for it to
  // wait for, and no privileged clients for it to block.
  ['FLUSH TABLES WITH READ LOCK', (_, __, { done }) => done(OK)],
  ['SELECT COUNT(*) AS queued', afterDisk(respond(() => ({ queued: 0 })))],
  [
    'SELECT (\n  EXISTS (SELECT 1 FROM performance_schema.processlist',
    afterDisk(respond(() => ({ blocked: 0 }))),
  ],
  [TRANSACTIONS_STATEMENT, listTransactions],
  [WRITERS_STATEMENT, listWriters],
  [LOAD_STATEMENT, sampleLoad],
  [WAITS_STATEMENT, listWaits],
  [PAGE_IO_STATEMENT, pageCounters],
  [FILE_CHECK_STATEMENT, checkFiles],
  [XA_COUNT_STATEMENT, respond(() => ({ Value: '0' }))],
  [THREADS_STATEMENT, respond(({ sessions }) => ({ threads: sessions.size }))],
  ['FIND', find],
  ['READ', read],
  ['LATEST EPOCH', latestEpoch],
];

/**
 * The state-changing statements that require the operator's lock on the member. `UNLOCKED` lists
 * those that need no lock.
 */
const CHANGES: readonly (readonly [beginning: string, Handler])[] = [
  [COMMAND_STATEMENT, setCommand],
  [KILL_STATEMENT, requestKill],
  ['SET GLOBAL gtid_purged = ?', addPurged],
  ['SET GLOBAL ', setGlobal],
  ['STOP REPLICA ', stopReplica],
  ['RESET REPLICA ', resetReplica],
  ['START REPLICA ', startReplica],
  ['CHANGE REPLICATION SOURCE TO ', changeSource],
  ['CREATE DATABASE ', createDatabase],
  ['CREATE TABLE ', writeSchema],
  ['FLUSH LOCAL RELAY LOGS', afterDisk(flushRelayLog)],
  ['FLUSH LOCAL BINARY LOGS', afterDisk(flushBinlog)],
  ['RESTART', restart],
  ['CLONE INSTANCE FROM ', clone],
];

const UNLOCKED: readonly (readonly [beginning: string, Handler])[] = [
  ['INSERT INTO holdfast_operator.epoch', writeEpochRow],
  ['UPDATE holdfast_operator.epoch', writeEpochRow],
  ['FLUSH OPTIMIZER_COSTS', commitNothing],
  ['WRITE', afterTable(write)],
];

type Known = readonly ['query' | 'change' | 'unlocked', Handler];

/** Caches the handler lookup by SQL text, because the same statements are sent repeatedly. */
const known = new Map<string, Known>();

function knownAs(sql: string): Known {
  const isIt = ([beginning]: readonly [string, Handler]): boolean => sql.startsWith(beginning);
  const [query, change, unlocked] = [QUERIES, CHANGES, UNLOCKED].map((all) => all.find(isIt));
  if (query !== undefined) return ['query', query[1]];
  if (change !== undefined) return ['change', change[1]];
  if (unlocked !== undefined) return ['unlocked', unlocked[1]];
  throw new ModelError(
    `The simulated mysqld does not understand ${JSON.stringify(sql)}: teach it to ` +
      'testing/simulation/mysql/statements.ts, as a real one behaves.',
  );
}

/** Runs a statement. Its `done` callback is called at most once. */
export function execute(mysqld: Mysqld, session: ServerSession, statement: Statement): void {
  const found = known.getOrInsertComputed(statement.sql, () => knownAs(statement.sql));
  const [kind, handler] = found;
  if (mysqld.lockHolder === session)
    mysqld.member.respondedAt.set(session.toPeer.to, mysqld.system.timeline.now);
  if (kind === 'query') {
    handler(mysqld, session, statement);
    return;
  }
  const { system, member } = mysqld;
  system.timeline.after(
    system.random.between(...TAKES_MS),
    () => {
      if (session.user === USERS.operator) {
        system.watchStatement(member, session, statement.sql);
        if (!mysqld.process.alive) return;
        if (kind === 'change' && !mayChange(mysqld, session, statement.sql))
          system.checks.withoutLock(member, statement.sql);
      }
      handler(mysqld, session, statement);
    },
    mysqld.process,
  );
}
