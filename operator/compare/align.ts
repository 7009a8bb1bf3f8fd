import { randomInt } from 'node:crypto';
import { parseGtidSet, sameGtidSet } from '../../common/gtid/set.ts';
import { OPERATOR_DATABASE } from '../../common/names.ts';
import { errnoOf } from '../mysql/session.ts';
import type { MemberSessions } from './sessions.ts';

/*
 * Starts a snapshot on each member, all after the same transactions, without pausing the primary's
 * writes or stopping an applier. docs/internals/repair.md explains why the point is exact.
 */

const MARKERS = `${OPERATOR_DATABASE}.comparison_markers`;
/** Each attempt has a row of its own, so that a lagging replica passes the failed ones. */
export const MARKERS_PER_SCANNER = 500;
const QUIET_ATTEMPTS = 3;
/** How long a replica may take to reach a position of the primary. */
export const CATCH_UP_SECONDS = 30;
const ER_NO_SUCH_TABLE = 1146;

/** Rolling back to the savepoint releases metadata locks, and keeps the snapshot. */
const SNAPSHOT = 'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY; SAVEPOINT unlocked';
export const UNLOCK = 'ROLLBACK TO unlocked';

type Replicas = readonly MemberSessions[];

/**
 * @param firstMarker scanners that run at once need separate rows, or one's lock would hold back the
 * other's marker, and with it the replica
 * @throws Error if a replica lags too much, or no attempt succeeds
 */
export async function align(
  primary: MemberSessions,
  replicas: Replicas,
  firstMarker = 1,
): Promise<void> {
  for (let attempt = 0; attempt < QUIET_ATTEMPTS; attempt += 1)
    if (await alignWhileQuiet(primary, replicas)) return;
  const ids = Array.from({ length: MARKERS_PER_SCANNER }, (_, index) => firstMarker + index);
  await createMarkers(primary, ids);
  await awaitEarlierMarkers(primary, replicas);
  for (const id of ids) {
    if (!(await alignAtMarker(primary, replicas, id))) continue;
    await primary.end('marker');
    return;
  }
  throw new Error(`no consistent point was found among the commits of ${primary.name}`);
}

async function executedOn(member: MemberSessions): Promise<string> {
  const { executed } = await member.values('reader', 'SELECT @@global.gtid_executed AS executed');
  return String(executed);
}

const waitOneSecond = (executed: string): string =>
  `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}', 1) AS isLate`;

/** Keeps the session that holds a marker back from expiring meanwhile. */
async function catchUp(replica: MemberSessions, executed: string): Promise<void> {
  const wait = waitOneSecond(executed);
  for (let seconds = 0; seconds < CATCH_UP_SECONDS; seconds += 1) {
    await replica.ping('marker');
    if ((await replica.values('reader', wait))['isLate'] === 0) return;
  }
  throw new Error(`${replica.name} did not catch up within ${CATCH_UP_SECONDS} s`);
}

const isSameSet = (one: unknown, other: unknown): boolean =>
  sameGtidSet(parseGtidSet(String(one)), parseGtidSet(String(other)));

/**
 * A commit's rows are visible before its GTID is in `gtid_executed`. Meanwhile, the GTID is owned.
 * @returns the snapshot's GTID set; undefined if a commit overlapped
 */
async function quietSnapshot(member: MemberSessions): Promise<string | undefined> {
  const { earlier, owned, later } = await member.values(
    'reader',
    `SELECT @@global.gtid_executed AS earlier; ${SNAPSHOT};
      SELECT @@global.gtid_owned AS owned; SELECT @@global.gtid_executed AS later`,
  );
  return owned === '' && earlier === later ? String(later) : undefined;
}

/** Needs no write, so an idle cluster stays idle. */
async function alignWhileQuiet(primary: MemberSessions, replicas: Replicas): Promise<boolean> {
  const executed = await quietSnapshot(primary);
  if (executed === undefined) return false;
  const waits = await Promise.all(
    replicas.map((replica) => replica.values('reader', waitOneSecond(executed))),
  );
  // A lagging replica would not stop at this position if later transactions follow it.
  const isLagging = waits.some(({ isLate }) => isLate !== 0);
  if (isLagging && !isSameSet(await executedOn(primary), executed)) return false;
  const found = await Promise.all(
    replicas.map(async (replica) => {
      await catchUp(replica, executed);
      return quietSnapshot(replica);
    }),
  );
  return found.every((own) => own !== undefined && isSameSet(own, executed));
}

async function createMarkers(primary: MemberSessions, ids: readonly number[]): Promise<void> {
  const { isThere } = await primary.values(
    'marker',
    `SELECT COUNT(*) AS isThere FROM information_schema.TABLES
      WHERE TABLE_SCHEMA = '${OPERATOR_DATABASE}' AND TABLE_NAME = 'comparison_markers'`,
  );
  const create = `CREATE TABLE ${MARKERS} (id INT PRIMARY KEY, token BIGINT NOT NULL DEFAULT 0)`;
  if (isThere === 0) await primary.query('marker', create);
  await primary.query('marker', `INSERT IGNORE INTO ${MARKERS} (id) VALUES (${ids.join('),(')})`);
  await primary.end('marker');
}

/** Changes with each marker, since the tokens are random. Undefined if there is no table yet. */
async function markersOn(member: MemberSessions): Promise<string | undefined> {
  try {
    // The ROLLBACK ends the snapshot of a failed attempt.
    const { markers } = await member.values(
      'reader',
      `ROLLBACK; SELECT CONCAT_WS(' ', COUNT(*), SUM(token)) AS markers FROM ${MARKERS}`,
    );
    return String(markers);
  } catch (error) {
    if (errnoOf(error) !== ER_NO_SUCH_TABLE) throw error;
    return undefined;
  }
}

/**
 * Waits until the replicas have the rows to lock, and no earlier marker that such a lock would hold
 * back. They usually do, and then their lag has to be waited out only once.
 */
async function awaitEarlierMarkers(primary: MemberSessions, replicas: Replicas): Promise<void> {
  const expected = await markersOn(primary);
  const executed = await executedOn(primary);
  await Promise.all(
    replicas.map(async (replica) => {
      if ((await markersOn(replica)) !== expected) await catchUp(replica, executed);
    }),
  );
}

/** One commit of the operator, which sets a row of {@link MARKERS} to a new token. */
interface Marker {
  readonly id: number;
  readonly token: number;
}

const seesMarker = ({ id, token }: Marker): string =>
  `SELECT token = ${token} AS seesMarker FROM ${MARKERS} WHERE id = ${id}; ${UNLOCK}`;

/**
 * Starts all snapshots just before a marker. On a replica, a row lock holds the marker back.
 *
 * The session with that lock must send no further statement. A GRANT that waits to commit after the
 * marker holds the ACL cache lock, for which every statement waits, even if its client has left.
 */
async function alignAtMarker(
  primary: MemberSessions,
  replicas: Replicas,
  id: number,
): Promise<boolean> {
  const marker = { id, token: randomInt(1, 2 ** 47) };
  const lock = `BEGIN; SELECT id FROM ${MARKERS} WHERE id = ${id} FOR SHARE`;
  await Promise.all(replicas.map((replica) => replica.query('marker', lock)));
  const executed = await snapshotBefore(primary, marker);
  if (executed === undefined) {
    await Promise.all(replicas.map((replica) => replica.end('marker')));
    return false;
  }
  const results = await Promise.all(
    replicas.map(async (replica) => {
      await catchUp(replica, executed);
      const seen = await replica.values(
        'reader',
        `${SNAPSHOT}; SELECT @@global.gtid_executed AS executed; ${seesMarker(marker)}`,
      );
      await replica.end('marker');
      return seen['seesMarker'] === 0 && isSameSet(seen['executed'], executed);
    }),
  );
  return results.every(Boolean);
}

/**
 * Commits a marker, and tries to start a snapshot while that commit leads its group. Only the leader
 * waits for the acknowledgment: all earlier transactions are then visible, and no later one is.
 * @returns the snapshot's GTID set; undefined if the marker was not seen to lead
 */
async function snapshotBefore(
  primary: MemberSessions,
  marker: Marker,
): Promise<string | undefined> {
  const writer = await primary.idOf('marker');
  const probe = `SELECT @@binlog_order_commits AND EXISTS (SELECT 1 FROM performance_schema.processlist
      WHERE ID = ${writer} AND STATE = 'Waiting for semi-sync ACK from replica') INTO @leads;
    ${SNAPSHOT}; SELECT IF(@leads, @@global.gtid_executed, NULL) AS executed;
    SELECT @@global.gtid_owned AS owned; ${seesMarker(marker)}`;
  const commit = { hasEnded: false };
  const update = `UPDATE ${MARKERS} SET token = ${marker.token} WHERE id = ${marker.id}`;
  const watch = async (): Promise<string | undefined> => {
    while (!commit.hasEnded) {
      const { executed, owned, seesMarker } = await primary.values('reader', probe);
      // While the writer owns its GTID, that GTID cannot be in the set that was read before.
      const isOwned = new RegExp(`#${writer}\\b`).test(String(owned));
      if (typeof executed === 'string' && isOwned && seesMarker === 0) return executed;
    }
    return undefined;
  };
  const [, executed] = await Promise.all([
    primary.query('marker', update).finally(() => (commit.hasEnded = true)),
    watch(),
  ]);
  return executed;
}
