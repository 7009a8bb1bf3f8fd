import { setTimeout as sleep } from 'node:timers/promises';
import type { Member, MemberPool } from '../../mysql-client/connections.ts';
import { gatewayOf } from '../connection-id.ts';
import type { Kill, Statement } from '../decide/statement.ts';
import { ServerError, SessionEnded } from '../errors.ts';
import { FIND_SESSION } from '../procedures/sessions.ts';
import { ERRNO } from '../protocol/constants.ts';
import { okPacket, Packets, queryPacket } from '../protocol/packets.ts';
import { signal, type Command } from './command.ts';
import type { Recoverer } from './recoverer.ts';

const POLL_MS = 250;

const AMBIGUOUS = signal(
  ERRNO.notSupported,
  '42000',
  'Another session had this ID before a failover. Use the connection ID from the greeting',
);

interface Thread {
  readonly member: Member;
  readonly id: number;
}

/** @throws if the member does not have the session */
async function threadOn(pool: MemberPool, connectionId: number, user: string): Promise<Thread> {
  const { sets } = await pool.run(`CALL ${FIND_SESSION}(?)`, [connectionId], { deadlineMs: 5000 });
  const rows = sets.flat();
  const row = rows.find((one) => one['user'] === user) ?? rows[0];
  if (row === undefined)
    throw new RangeError(`${pool.member.name} lacks connection ${connectionId}`);
  return { member: pool.member, id: Number(row['thread']) };
}

/** After a failover, it waits until an idle session has been moved. @throws SessionEnded, ServerError */
async function findSession(recoverer: Recoverer, id: number): Promise<Thread | undefined> {
  const { identity, context } = recoverer.connector;
  const { topology, lease, holdMs } = context;
  const user = identity.account.user.toString();
  for (const endsAt = performance.now() + holdMs; performance.now() < endsAt;) {
    await recoverer.settled();
    const { link } = recoverer;
    const primary = topology.primary() ?? link.primary;
    const mayAppear = await lease.isMovingSessions(gatewayOf(id), primary).catch(() => true);
    const pools = [primary.pool, ...topology.lastResort()];
    const thread = await Promise.any(pools.map((pool) => threadOn(pool, id, user))).catch(
      () => undefined,
    );
    if (!link.backend.isClosed && (thread !== undefined || !mayAppear)) return thread;
    await sleep(POLL_MS);
  }
  throw new SessionEnded('the session that it kills is on no member yet', 'hold_timeout');
}

/**
 * Serves a KILL with the connection ID of a greeting. That session may belong to another gateway, and
 * run on another member. The member checks the privileges of the client's account.
 * @throws as {@link Recoverer.serve}
 */
export async function killSession(
  recoverer: Recoverer,
  statement: Statement,
  { scope, id = 0 }: Kill,
): Promise<Packets> {
  const thread = await findSession(recoverer, id);
  const { connector, link, recorder } = recoverer;
  // The member reports an unknown ID itself.
  const sql = `KILL ${scope} ${thread?.id ?? id}`;
  if (thread === undefined || thread.member.name === link.backend.member.name)
    return recoverer.serve({ packet: queryPacket(sql), statement, onlyOn: link.backend });
  try {
    await connector.visit(thread.member, (backend) => backend.query(sql));
  } catch (error) {
    if (error instanceof ServerError) return Packets.of([error.packet]);
    throw error;
  }
  await recoverer.settled();
  return Packets.of([okPacket(recorder.state.status)]);
}

/**
 * Serves a KILL with a member's ID, unless a session has read that ID on its previous member.
 * @throws as {@link Recoverer.serve}
 */
export async function killThread(
  recoverer: Recoverer,
  command: Command,
  id: number,
): Promise<Packets> {
  const { backend, primary } = recoverer.link;
  const moved = await threadOn(primary.pool, id, '').catch(() => undefined);
  return recoverer.serve((moved?.id ?? id) === id ? { ...command, onlyOn: backend } : AMBIGUOUS);
}
