import { setTimeout as sleep } from 'node:timers/promises';
import { logIn } from '../check/login.ts';
import { Refused } from '../errors.ts';
import { currentPosition, hasReached, type MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import { StoredRow } from '../stored-row.ts';
import { fencesOf } from './fence.ts';
import { uuidOf } from './watch.ts';

/*
 * Checks that the source's replicas have applied the cutover's ALTER DATABASE … READ ONLY (the
 * fence). A replica without the fence would accept writes if it were promoted. The check logs in
 * only to replicas that the administrator names, because a replica can report a false address and
 * so obtain the password.
 */

export interface ReplicaChoice {
  /** The replicas that the administrator named, keyed by `HOST:PORT`. */
  readonly named: ReadonlyMap<string, Server>;
  readonly ignoresOthers: boolean;
}

/**
 * A label for each of the source's servers, such as `server_id 2 (host:3306)`, keyed by
 * `server_uuid`.
 */
type Topology = Readonly<Record<string, string>>;

/**
 * Stores the source server and every replica seen during the migration. The list must be stored
 * because SHOW REPLICAS omits disconnected replicas.
 */
export const TOPOLOGY = new StoredRow<Topology>('topology');

export const GROUP_MEMBERS = 'replication_group_members';
export const NAME_REPLICAS =
  'Name each one: npx holdfast migrate cutover --replicas HOST:PORT,HOST:PORT. ' +
  'To skip those that will never be promoted, add --ignore-other-replicas.';
const OMIT_REPLICA = 'If it will never be promoted, omit it and add --ignore-other-replicas.';
const CATCH_UP_MS = 5000;
const FENCE_MS = 1000;

export const isInGroup = async (session: MigrationSession): Promise<boolean> =>
  (await session.query("SHOW GLOBAL VARIABLES LIKE 'group_replication_group_name'")).some(
    ({ Value }) => Boolean(Value),
  );

/**
 * Lists a server's replicas and Group Replication peers. SHOW REPLICAS includes every connected
 * MySQL replica, even without `report_host`, but not the migration's own binary log reader.
 */
export async function replicasOf(session: MigrationSession): Promise<Topology> {
  const found: Record<string, string> = {};
  for (const { Server_Id, Host, Port, Replica_UUID = '' } of await session.query('SHOW REPLICAS'))
    found[Replica_UUID || `${Server_Id}`] =
      `server_id ${Server_Id}${Host ? ` (${Host}:${Port})` : ''}`;
  if (!(await isInGroup(session))) return found;
  const members = await session.query(`SELECT MEMBER_ID, MEMBER_HOST, MEMBER_PORT
    FROM performance_schema.${GROUP_MEMBERS} WHERE MEMBER_ID NOT IN ('', @@server_uuid)`);
  for (const { MEMBER_ID = '', MEMBER_HOST, MEMBER_PORT } of members)
    found[MEMBER_ID] = `group member ${MEMBER_HOST}:${MEMBER_PORT}`;
  return found;
}

/**
 * Adds the source and its currently visible replicas to the stored list of servers (TOPOLOGY). The
 * source is included because, after a failover, it can rejoin as a replica and be promoted again.
 */
export async function rememberTopology(
  source: MigrationSession,
  cluster: MigrationSession,
): Promise<Topology> {
  const [{ uuid = '', id } = {}] = await source.query(
    'SELECT @@server_uuid AS uuid, @@server_id AS id',
  );
  const current = { [uuid]: `server_id ${id}`, ...(await replicasOf(source)) };
  const row = await TOPOLOGY.read(cluster);
  const all = { ...row?.value, ...current };
  if (row && Object.keys(all).length > Object.keys(row.value).length)
    await TOPOLOGY.replace(cluster, row, all);
  return all;
}

/** Sessions on the source's replicas that the administrator listed in `--replicas`. */
export class Replicas implements Disposable {
  readonly #sessions = new Map<string, MigrationSession>();
  readonly #choice: ReplicaChoice;
  readonly #source: MigrationSession;

  constructor(source: MigrationSession, choice: ReplicaChoice) {
    this.#source = source;
    this.#choice = choice;
  }

  /**
   * Connects to the source's replicas, and waits for them to catch up. Call this before making the
   * source's databases READ ONLY. Otherwise a lagging replica could still be READ ONLY from an
   * earlier, aborted cutover, and {@link untilFenced} would wrongly accept that replica.
   */
  async connect(cluster: MigrationSession, signal: AbortSignal): Promise<void> {
    for (const [name, server] of this.#choice.named)
      this.#sessions.set(name, await logIn(server, signal).catch(suggestOmitting));
    await this.#refuseOthers(cluster);
    const goal = await currentPosition(this.#source);
    await this.#untilAll('caught up with the source', CATCH_UP_MS, (one) => hasApplied(one, goal));
  }

  /**
   * Waits until the databases are READ ONLY on every replica. Comparing replication positions is
   * not enough, because a replication filter can skip the ALTER DATABASE … READ ONLY statement.
   * @param sourceMs how long the statements took on the source. A replica repeats that work
   */
  async untilFenced(
    cluster: MigrationSession,
    databases: readonly string[],
    sourceMs: number,
  ): Promise<void> {
    await this.#untilAll(
      'applied READ ONLY',
      FENCE_MS + Math.round((2 * sourceMs) / 1000) * 1000,
      async (replica) => {
        const fences = await fencesOf(replica, databases);
        return databases.every((name) => fences.get(name));
      },
    );
    await this.#refuseOthers(cluster);
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions.values()) session[Symbol.dispose]();
  }

  async #refuseOthers(cluster: MigrationSession): Promise<void> {
    if (this.#choice.ignoresOthers) return;
    const all = await rememberTopology(this.#source, cluster);
    const checked = [await uuidOf(this.#source)];
    for (const replica of this.#sessions.values()) {
      Object.assign(all, await replicasOf(replica));
      checked.push(await uuidOf(replica));
    }
    const others = Object.entries(all).flatMap(([uuid, name]) =>
      checked.includes(uuid) ? [] : name,
    );
    if (others.length > 0)
      throw new Refused(
        `The source could fail over to servers whose fence is not checked: ${others.join(', ')}. ${NAME_REPLICAS}`,
      );
  }

  async #untilAll(
    what: string,
    timeoutMs: number,
    isDone: (replica: MigrationSession) => Promise<boolean>,
  ): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    for (const [name, replica] of this.#sessions)
      while (!(await isDone(replica))) {
        if (performance.now() > deadline)
          throw new Refused(
            `The replica ${name} has not ${what} within ${timeoutMs / 1000} s. Check that replication ` +
              `is running, and its lag, delay, filters and open transactions. ${OMIT_REPLICA}`,
          );
        await sleep(5);
      }
  }
}

function suggestOmitting(cause: unknown): never {
  throw cause instanceof Refused
    ? new Refused(`${cause.message} ${OMIT_REPLICA}`, { cause })
    : cause;
}

async function hasApplied(replica: MigrationSession, goal: MigrationPosition): Promise<boolean> {
  if (goal.kind === 'gtid') {
    const position = await currentPosition(replica);
    return position.kind === 'gtid' && hasReached(position, goal);
  }
  return (await replica.query('SHOW REPLICA STATUS')).some(
    ({ Source_UUID, Relay_Source_Log_File: file = '', Exec_Source_Log_Pos: offset }) =>
      Source_UUID === goal.uuid && hasReached({ ...goal, file, offset: Number(offset) }, goal),
  );
}
