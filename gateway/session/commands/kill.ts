import { setTimeout as sleep } from 'node:timers/promises';
import type { Member, MemberPool } from '../../../mysql-client/connections.ts';
import type { Kill, Statement } from '../../decide/statement.ts';
import { ServerError } from '../../errors.ts';
import { HEARTBEAT_MS } from '../../lease.ts';
import { FIND_SESSION } from '../../procedures/sessions.ts';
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

/** @throws NoSuchSession, or as {@link MemberPool.run} */
async function threadOn(pool: MemberPool, connectionId: number, user: string): Promise<Thread> {
  const { sets } = await pool.run(`CALL ${FIND_SESSION}(?)`, [connectionId], { deadlineMs: 5000 });
  const rows = sets.flat();
  const row = rows.find((one) => one['user'] === user) ?? rows[0];
  if (row === undefined)
    throw new NoSuchSession(`${pool.member.name} lacks connection ${connectionId}`);
  return { member: pool.member, id: Number(row['thread']) };
}

/**
 * Finds the session that is marked with a connection ID. After a failover, waits for sessions that
 * have not reconnected yet. Retries a failed lookup for as long as that member responds to the
 * topology's polls.
 * @throws SessionEnded, ServerError
 */
async function findSession(
  coordinator: RecoveryCoordinator,
  id: number,
  where: 'primary' | 'anywhere',
): Promise<Thread | 'moving' | undefined> {
  const { identity, context } = coordinator.connector;
  const { topology, lease, holdMs } = context;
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
 * Serves a KILL with a connection ID that a gateway assigned in its handshake. The target session
 * may belong to another gateway, and run on another member. The member checks the privileges of the
 * client's account.
 * @throws as {@link RecoveryCoordinator.serve}
 */
export async function killSession(
  coordinator: RecoveryCoordinator,
  statement: Statement,
  kill: Kill,
): Promise<Packets> {
  const packets = await findAndKill(coordinator, statement, kill);
  const [first] = packets.payloads();
  if (first?.[0] !== HEADER.error || first.readUInt16LE(1) !== ERRNO.noSuchThread) return packets;
  // Wait and retry once: the target session may just have disconnected from its member, which its
  // gateway reports only with its next heartbeat.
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
  // If no session was found, send the original ID, so that the member returns its usual error.
  const sql = `KILL ${scope} ${thread?.id ?? id}`;
  if (thread === undefined || thread.member.name === link.backend.member.name)
    return coordinator.serve({ packet: queryPacket(sql), statement, onlyOn: link.backend });
  try {
    await connector.visit(thread.member, (backend) => backend.query(sql));
  } catch (error) {
    if (error instanceof ServerError) return Packets.of([error.packet]);
    throw error;
  }
  await coordinator.settled();
  return Packets.of([okPacket(recorder.state.status)]);
}

/**
 * Serves a KILL with a member's own connection ID. Refuses it as ambiguous if another session read
 * that ID from `CONNECTION_ID()` on its previous member.
 * @throws as {@link RecoveryCoordinator.serve}
 */
export async function killThread(
  coordinator: RecoveryCoordinator,
  command: Command,
  id: number,
): Promise<Packets> {
  const { backend } = coordinator.link;
  const moved = await findSession(coordinator, id, 'primary');
  if (moved === 'moving') return coordinator.serve(MOVING);
  return coordinator.serve((moved?.id ?? id) === id ? { ...command, onlyOn: backend } : AMBIGUOUS);
}
