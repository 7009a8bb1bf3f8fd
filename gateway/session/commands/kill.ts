import { setTimeout as sleep } from 'node:timers/promises';
import type { Member, MemberPool } from '../../../common/mysql-client/connections/connections.ts';
import type { Kill, Statement } from '../../decide/statements/statement.ts';
import { ServerError } from '../../errors.ts';
import { HEARTBEAT_MS } from '../../failover/lease.ts';
import { isReplaced } from '../../members/primary.ts';
import { FIND_SESSION, KILL_AS_ADMIN } from '../../procedures/sessions.ts';
import { ERRNO, HEADER } from '../../protocol/constants.ts';
import { okPacket, Packets, queryPacket } from '../../protocol/packets.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';
import { signal, type Command } from './command.ts';

const POLL_MS = 250;

const AMBIGUOUS = signal(
  ERRNO.notSupported,
  '42000',
  'Another session had this ID before a failover. Use the connection ID from the greeting',
);
const MOVING = signal(
  ERRNO.lockWaitTimeout,
  'HY000',
  'The session to kill may still be moving after a failover, or its member did not respond. Try again',
);

interface Thread {
  readonly member: Member;
  readonly id: number;
}

class NoSuchSession extends Error {}

/**
 * Finds the MySQL thread for a client's connection ID on one member.
 * @throws NoSuchSession, or the same errors as {@link MemberPool.run}
 */
async function threadOn(pool: MemberPool, connectionId: number, user: string): Promise<Thread> {
  const { sets } = await pool.run(`CALL ${FIND_SESSION}(?)`, [connectionId], { deadlineMs: 5000 });
  const rows = sets.flat();
  const row = rows.find((one) => one['user'] === user) ?? rows[0];
  if (row === undefined)
    throw new NoSuchSession(`${pool.member.name} lacks connection ${connectionId}`);
  return { member: pool.member, id: Number(row['thread']) };
}

/**
 * Finds the member and MySQL thread of the session whose client-visible connection ID is `id`.
 * After a failover, waits for sessions that have not reconnected yet. If the query fails on a
 * member, retries as long as that member responds to the gateway's status polls.
 * @throws SessionEnded, ServerError
 */
async function findSession(
  coordinator: RecoveryCoordinator,
  id: number,
  where: 'primary' | 'anywhere',
): Promise<Thread | 'moving' | undefined> {
  const { identity, context } = coordinator.connector;
  const { writableSite: topology, lease, holdMs } = context;
  const user = identity.account.user.toString();
  for (const endsAt = performance.now() + holdMs; performance.now() < endsAt;) {
    await coordinator.settled();
    const { link } = coordinator;
    const primary = topology.primary() ?? link.primary;
    const isFinal = await lease.areAllSettled(primary).catch(() => false);
    const pools = [primary.pool, ...(where === 'primary' ? [] : topology.lastResort())];
    const thread = await Promise.any(pools.map((pool) => threadOn(pool, id, user))).catch(
      ({ errors }: AggregateError) =>
        isFinal && errors.every((error) => error instanceof NoSuchSession) ? undefined : 'moving',
    );
    if (!link.backend.isClosed && thread !== 'moving') return thread;
    lease.hurry();
    await sleep(POLL_MS);
  }
  return 'moving';
}

/**
 * Repeats a KILL that MySQL has denied, through a procedure that allows it to the role `admin`.
 * @param response MySQL's response, which is returned unless the procedure succeeds
 */
async function orAsAdmin(
  coordinator: RecoveryCoordinator,
  statement: Statement | undefined,
  { member, id }: Thread,
  response: Packets,
): Promise<Packets> {
  if (!isError(response, ERRNO.killDenied) || statement === undefined) return response;
  const { identity, context } = coordinator.connector;
  const values = [identity.account.user.toString(), id, statement.kill?.scope === 'QUERY'];
  const result = await context.writableSite
    .poolOf(member.name)
    ?.run(`CALL ${KILL_AS_ADMIN}(?, ?, ?)`, values, { deadlineMs: 5000 })
    .catch(() => undefined);
  return result === undefined ? response : succeed(coordinator, statement);
}

/** Responds with OK, and clears the last error from the session's diagnostics. */
const succeed = (coordinator: RecoveryCoordinator, statement: Statement): Promise<Packets> =>
  coordinator.serve({ packet: queryPacket('DO 0'), statement });

function isError(packets: Packets, errno: number): boolean {
  const [first] = packets.payloads();
  return first?.[0] === HEADER.error && first.readUInt16LE(1) === errno;
}

/**
 * Handles a KILL whose connection ID was assigned by a gateway during the handshake. The session to
 * kill may belong to another gateway, and run on another member. MySQL itself checks that the
 * client's account may kill that session.
 * @throws the same errors as {@link RecoveryCoordinator.serve}
 */
export async function killSession(
  coordinator: RecoveryCoordinator,
  statement: Statement,
  kill: Kill,
): Promise<Packets> {
  const { switchover, topology, holdMs } = coordinator.connector.context;
  const { epoch } = coordinator.link;
  const packets = await killOnce(coordinator, statement, kill);
  const isOvertaken = switchover.isReleasing || isReplaced(topology, epoch);
  if (kill.scope === 'QUERY' || !isOvertaken || packets.payloads()[0]?.[0] !== HEADER.ok)
    return packets;
  // If the primary closes before the session's gateway has probed it, that gateway takes the KILL for
  // a failure of the member, and continues the session on the next primary.
  const endsAt = performance.now() + holdMs;
  while (switchover.isReleasing && performance.now() < endsAt) await sleep(POLL_MS);
  const again = await killOnce(coordinator, statement, kill);
  return isError(again, ERRNO.noSuchThread) ? succeed(coordinator, statement) : again;
}

async function killOnce(
  coordinator: RecoveryCoordinator,
  statement: Statement,
  kill: Kill,
): Promise<Packets> {
  const packets = await findAndKill(coordinator, statement, kill);
  if (!isError(packets, ERRNO.noSuchThread)) return packets;
  // The session to kill was not found, but it may exist and have just lost its connection to MySQL.
  // The gateway that owns the session reports such a disconnect only in its next heartbeat. Wait
  // for that heartbeat, and search once more.
  await sleep(2 * HEARTBEAT_MS);
  return findAndKill(coordinator, statement, kill);
}

async function findAndKill(
  coordinator: RecoveryCoordinator,
  statement: Statement,
  { scope, id = 0 }: Kill,
): Promise<Packets> {
  const thread = await findSession(coordinator, id, 'anywhere');
  if (thread === 'moving') return coordinator.serve(MOVING);
  const { connector, link, recorder } = coordinator;
  // If no session was found, send the client's connection ID unchanged, so that MySQL returns its
  // usual "Unknown thread id" error.
  const sql = `KILL ${scope} ${thread?.id ?? id}`;
  if (thread === undefined || thread.member.name === link.backend.member.name) {
    const response = await coordinator.serve({
      packet: queryPacket(sql),
      statement,
      onlyOn: link.backend,
    });
    return thread === undefined ? response : orAsAdmin(coordinator, statement, thread, response);
  }
  try {
    await connector.visit(thread.member, (backend) => backend.query(sql));
  } catch (error) {
    if (error instanceof ServerError)
      return orAsAdmin(coordinator, statement, thread, Packets.of([error.packet]));
    throw error;
  }
  await coordinator.settled();
  return Packets.of([okPacket(recorder.state.status)]);
}

/**
 * Handles a KILL of a connection ID that MySQL assigned, as opposed to one that a gateway assigned.
 * Refuses the KILL if a session read that ID from `CONNECTION_ID()` and has since moved to another
 * member. On the new member, the ID could belong to an unrelated session.
 * @throws the same errors as {@link RecoveryCoordinator.serve}
 */
export async function killThread(
  coordinator: RecoveryCoordinator,
  command: Command,
  id: number,
): Promise<Packets> {
  const { backend } = coordinator.link;
  const moved = await findSession(coordinator, id, 'primary');
  if (moved === 'moving') return coordinator.serve(MOVING);
  if ((moved?.id ?? id) !== id) return coordinator.serve(AMBIGUOUS);
  const response = await coordinator.serve({ ...command, onlyOn: backend });
  return orAsAdmin(coordinator, command.statement, { member: backend.member, id }, response);
}
