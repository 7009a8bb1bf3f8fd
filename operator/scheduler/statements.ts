import { EVENT_HOLD_TABLE, OPERATOR_DATABASE } from '../../common/names.ts';
import { quoted } from '../../common/sql/quote.ts';
import { errnoOf, type AdminSession } from '../mysql/session.ts';
import type { Suspect } from './attribution.ts';
import type { EventName, EventRecord, ScheduledEvent } from './events.ts';

/**
 * The client-side statement timeout, ms. It is longer than {@link LOCK_WAIT_SECONDS}, so that MySQL
 * ends a lock wait first.
 */
const DEADLINE_MS = 10_000;
const LOCK_WAIT_SECONDS = 2;
const ER_NO_SUCH_TABLE = 1146;

/**
 * The replicated table that records whether each scheduled event is enabled. It is created when the
 * first event is recorded.
 */
const RECORDS = `${OPERATOR_DATABASE}.scheduled_event`;

const CREATE_RECORDS = `CREATE TABLE ${RECORDS} (
  event_schema VARCHAR(64) COLLATE utf8mb4_bin NOT NULL,
  event_name VARCHAR(64) COLLATE utf8mb4_general_ci NOT NULL,
  altered_at BIGINT NOT NULL,
  enabled BOOLEAN NOT NULL,
  PRIMARY KEY (event_schema, event_name))`;

/**
 * Reads the event scheduler's state. The query also checks the scheduler thread, because some
 * errors stop the thread while `event_scheduler` stays ON.
 */
const SCHEDULER = `SELECT @@global.event_scheduler AS setting,
  NOT (@@global.read_only OR @@global.offline_mode) AS isOpen,
  EXISTS (SELECT 1 FROM performance_schema.threads
    WHERE NAME = 'thread/sql/event_scheduler') AS isRunning`;

/** The event scheduler of a member. */
export interface SchedulerState {
  readonly setting: 'ON' | 'OFF' | 'DISABLED';
  readonly isRunning: boolean;
  /** The member accepts writes from clients. */
  readonly isOpen: boolean;
}

export async function readScheduler(session: AdminSession): Promise<SchedulerState> {
  const [row] = await session.query(SCHEDULER, DEADLINE_MS);
  return {
    setting: row?.['setting'] as SchedulerState['setting'],
    isRunning: Number(row?.['isRunning']) === 1,
    isOpen: Number(row?.['isOpen']) === 1,
  };
}

/** Whether a restore has held the scheduled events. */
export const isHeld = (session: AdminSession): Promise<boolean> =>
  session.query(`SELECT 1 FROM ${EVENT_HOLD_TABLE}`, DEADLINE_MS).then(
    (rows) => rows.length > 0,
    (error: unknown) => {
      if (errnoOf(error) === ER_NO_SUCH_TABLE) return false;
      throw error;
    },
  );

export async function endHold(session: AdminSession): Promise<void> {
  await session.query(`DELETE FROM ${EVENT_HOLD_TABLE}`, DEADLINE_MS);
}

/** Returns a row once the scheduler has gone through its queue for the first time, or is off. */
const HAS_STARTED = `SELECT 1 FROM DUAL WHERE @@global.event_scheduler <> 'ON' OR EXISTS (
  SELECT 1 FROM performance_schema.threads WHERE NAME = 'thread/sql/event_scheduler'
    AND PROCESSLIST_STATE IN ('Waiting on empty queue', 'Waiting for next activation'))`;

export const hasStarted = async (session: AdminSession): Promise<boolean> =>
  (await session.query(HAS_STARTED, DEADLINE_MS)).length > 0;

/** Starts the scheduler, unless the member has become read-only or offline in the meantime. */
export async function startScheduler(session: AdminSession): Promise<void> {
  await session.query(
    `SET GLOBAL event_scheduler =
    IF(@@global.read_only OR @@global.offline_mode, 'OFF', 'ON')`,
    DEADLINE_MS,
  );
}

export async function stopScheduler(session: AdminSession): Promise<void> {
  await session.query('SET GLOBAL event_scheduler = OFF', DEADLINE_MS);
}

/** Keeps a session from waiting behind a user's lock for longer than a moment. */
export async function limitLockWaits(session: AdminSession): Promise<void> {
  await session.query(`SET SESSION lock_wait_timeout = ${LOCK_WAIT_SECONDS}`, DEADLINE_MS);
}

export const WORKERS_STATEMENT = `SELECT PROCESSLIST_ID AS worker FROM performance_schema.threads
  WHERE NAME = 'thread/sql/event_worker'`;

/** Lists the connection IDs of the runs in progress. MySQL does not show which event each runs. */
export const readWorkers = async (session: AdminSession): Promise<readonly number[]> =>
  (await session.query(WORKERS_STATEMENT, DEADLINE_MS)).map((row) => Number(row['worker']));

/** Converts a column that MySQL shows in the event's own time zone to Unix seconds. */
const secondsOf = (column: string): string =>
  `UNIX_TIMESTAMP(CONVERT_TZ(${column}, TIME_ZONE, '+00:00'))`;
const DUE_AT = secondsOf('COALESCE(EXECUTE_AT, STARTS)');

/**
 * Reads the scheduled events.
 * @param only the one event to read; by default, all events are read
 */
export async function readEvents(
  session: AdminSession,
  only?: EventName,
): Promise<readonly ScheduledEvent[]> {
  const rows = await session.query(
    `SELECT EVENT_SCHEMA AS \`schema\`, EVENT_NAME AS name,
    STATUS AS status, UNIX_TIMESTAMP(LAST_ALTERED) AS alteredAt,
    TIMESTAMPDIFF(SECOND, LAST_ALTERED, NOW()) AS age, DEFINER AS definer,
    ${DUE_AT} AS dueAt, ${DUE_AT} - UNIX_TIMESTAMP() AS dueIn,
    EXECUTE_AT IS NULL AS isRecurring, ON_COMPLETION = 'PRESERVE' AS isPreserved,
    STATUS = 'DISABLED' AND ${secondsOf('LAST_EXECUTED')} >= UNIX_TIMESTAMP(LAST_ALTERED) AS hasBegun,
    ORIGINATOR <> @@global.server_id AS isInherited,
    CHARACTER_SET_CLIENT AS characterSet, COLLATION_CONNECTION AS collation
    FROM information_schema.events ${only ? 'WHERE EVENT_SCHEMA = ? AND EVENT_NAME = ?' : ''}`,
    DEADLINE_MS,
    only ? [only.schema, only.name] : [],
  );
  return rows.map(
    (row) =>
      ({
        ...row,
        alteredAt: Number(row['alteredAt']),
        age: Number(row['age']),
        dueAt: Number(row['dueAt']),
        dueIn: Number(row['dueIn']),
        isRecurring: Number(row['isRecurring']) === 1,
        isPreserved: Number(row['isPreserved']) === 1,
        hasBegun: Number(row['hasBegun']) === 1,
        isInherited: Number(row['isInherited']) === 1,
      }) as ScheduledEvent,
  );
}

/** Reads what decides whether a transaction can belong to an event; undefined if it was dropped. */
export async function readSuspect(
  session: AdminSession,
  { schema, name, dueAt, hasBegun }: ScheduledEvent,
): Promise<Suspect | undefined> {
  const [row] = await session.query(
    `SELECT EVENT_DEFINITION AS body, @@global.server_id AS serverId
    FROM information_schema.events WHERE EVENT_SCHEMA = ? AND EVENT_NAME = ?`,
    DEADLINE_MS,
    [schema, name],
  );
  if (row === undefined) return undefined;
  const notOn = hasBegun ? undefined : Number(row['serverId']);
  return { schema, name, dueAt, body: String(row['body']), notOn };
}

/** Lists the names of all routines and views. */
export async function readIndirections(session: AdminSession): Promise<readonly string[]> {
  const read = (sql: string) => session.query(sql, DEADLINE_MS);
  const routines = await read('SELECT ROUTINE_NAME AS name FROM information_schema.routines');
  const views = await read(`SELECT TABLE_NAME AS name FROM information_schema.views
    WHERE TABLE_SCHEMA <> 'sys'`);
  return [...routines, ...views].map((row) => String(row['name']));
}

export async function readRecords(session: AdminSession): Promise<readonly EventRecord[]> {
  const read = session.query(`SELECT * FROM ${RECORDS}`, DEADLINE_MS);
  const rows = await read.catch((error: unknown) => {
    if (errnoOf(error) === ER_NO_SUCH_TABLE) return [];
    throw error;
  });
  return rows.map((row) => ({
    schema: String(row['event_schema']),
    name: String(row['event_name']),
    alteredAt: Number(row['altered_at']),
    enabled: row['enabled'] === 1,
  }));
}

export async function writeRecords(
  session: AdminSession,
  records: readonly EventRecord[],
): Promise<void> {
  const rows = records.map((one) => [one.schema, one.name, one.alteredAt, one.enabled]);
  const write = (): Promise<unknown> =>
    session.query(`REPLACE INTO ${RECORDS} VALUES ?`, DEADLINE_MS, [rows]);
  await write().catch(async (error: unknown) => {
    if (errnoOf(error) !== ER_NO_SUCH_TABLE) throw error;
    await session.query(CREATE_RECORDS, DEADLINE_MS);
    await write();
  });
}

export async function deleteRecords(
  session: AdminSession,
  events: readonly EventName[],
): Promise<void> {
  await session.query(
    `DELETE FROM ${RECORDS} WHERE (event_schema, event_name) IN (?)`,
    DEADLINE_MS,
    [events.map(({ schema, name }) => [schema, name])],
  );
}

/**
 * Builds the statement that enables or disables a scheduled event without changing the event's
 * definer.
 */
function alterStatement({ schema, name, definer }: ScheduledEvent, enabled: boolean): string {
  const at = definer.lastIndexOf('@');
  return (
    `ALTER DEFINER = ${quoted(definer.slice(0, at))}@${quoted(definer.slice(at + 1))} ` +
    `EVENT ${quoted(schema)}.${quoted(name)} ${enabled ? 'ENABLE' : 'DISABLE'}`
  );
}

/** Enables or disables a scheduled event, and changes nothing else. */
export async function setStatus(
  session: AdminSession,
  event: ScheduledEvent,
  enabled: boolean,
): Promise<void> {
  // Switch the session to the scheduled event's character set. ALTER EVENT stores the session's
  // character set with the event, and MySQL would misread the event's body in a different one.
  await session.query('SET character_set_client = ?, collation_connection = ?', DEADLINE_MS, [
    event.characterSet,
    event.collation,
  ]);
  try {
    await session.query(alterStatement(event, enabled), DEADLINE_MS);
  } finally {
    await session.query('SET NAMES utf8mb4', DEADLINE_MS);
  }
}
