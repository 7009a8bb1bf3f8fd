import type { ClientSession } from '../../common/deployment/sessions-api.ts';
import type { Activity, SessionInfo } from '../../operator/diagnose/sample.ts';
import { lockWaitsIn, queuesOf } from './lock-waits.ts';
import type { SessionView } from './view.ts';

export interface GatewayReport {
  readonly gateway: string;
  readonly sessions: readonly ClientSession[];
}

export interface MemberReport {
  readonly shard: number;
  readonly member: string;
  readonly activity: Activity;
}

type Locking = Pick<SessionView, 'transactionSeconds' | 'waitsFor' | 'blocks'>;
const NO_LOCKING: Locking = { transactionSeconds: null, waitsFor: null, blocks: 0 };

const keyOf = ({ shard, member, thread }: Pick<SessionView, 'shard' | 'member' | 'thread'>) =>
  `${shard} ${member} ${thread}`;

/** A member's threads that have a lock or a transaction, each as if it were a direct connection. */
function threadsOn({ shard, member, activity }: MemberReport): readonly SessionView[] {
  const waits = lockWaitsIn(activity);
  const queueBehind = queuesOf(waits);
  const ages = new Map(activity.transactions.map(({ session, seconds }) => [session, seconds]));
  return activity.sessions.map(
    ({ id, host, user, database, command, seconds, sql }: SessionInfo) => ({
      gateway: null,
      shard,
      id: null,
      port: null,
      client: host,
      user,
      database: database ?? null,
      member,
      thread: id,
      state: command === 'Sleep' ? 'idle' : 'running',
      seconds,
      inTransaction: ages.has(id),
      statement: sql,
      failover: null,
      transactionSeconds: ages.get(id) ?? null,
      waitsFor: waits.get(id) ?? null,
      blocks: queueBehind(id).size,
    }),
  );
}

function rankOf({ blocks, waitsFor, failover, state, inTransaction }: SessionView): number {
  return [
    blocks > 0 && waitsFor === null,
    waitsFor !== null,
    failover?.outcome === 'close',
    failover?.outcome === 'abort',
    state === 'running' || state === 'held',
    inTransaction,
    true,
  ].indexOf(true);
}

/** Joins the gateways' sessions with the members' threads, and puts the most important first. */
export function combine(
  gateways: readonly GatewayReport[],
  members: readonly MemberReport[],
): readonly SessionView[] {
  const threads = new Map(members.flatMap(threadsOn).map((one) => [keyOf(one), one]));
  const clients = gateways.flatMap(({ gateway, sessions }) =>
    sessions.map((session): SessionView => {
      const { transactionSeconds, waitsFor, blocks } = threads.get(keyOf(session)) ?? NO_LOCKING;
      threads.delete(keyOf(session));
      return { gateway, ...session, transactionSeconds, waitsFor, blocks };
    }),
  );
  const others = threads.values().filter(({ waitsFor, blocks }) => waitsFor !== null || blocks > 0);
  return [...clients, ...others].toSorted(
    (a, b) => rankOf(a) - rankOf(b) || b.blocks - a.blocks || b.seconds - a.seconds,
  );
}
