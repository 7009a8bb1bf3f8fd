import { USERS } from '../../common/names.ts';
import type { Failover } from '../decide/decision.ts';
import { controlOf, type Context } from './context.ts';

const QUERY_MS = 1000;

/** The connections on which gateways and API processes poll a member have no default database. */
const POLLERS = `SELECT ID AS id FROM performance_schema.processlist
  WHERE USER = '${USERS.service}' AND DB IS NULL AND COMMAND = 'Sleep'`;

/**
 * Makes holdfast's clients look for a new primary, if the old one is exiting and has yet to close their
 * connections. A client polls all members rapidly once it has lost its polling connection to any, so
 * this closes those on one replica. Never rejects: clients also find the successor by themselves, but later.
 */
export async function alertClients(context: Context, { from, fence }: Failover): Promise<void> {
  const contact = context.watch.known().find(({ name }) => name === from)?.contact;
  const replica = fence.find((name) => name !== from);
  if (contact?.kind !== 'refused' || contact.isExiting !== true || replica === undefined) return;
  await controlOf(context, replica)
    .inOwnSession(async (session) => {
      const pollers = await session.query(POLLERS, QUERY_MS);
      await Promise.allSettled(
        pollers.map(({ id }) => session.query(`KILL ${Number(id)}`, QUERY_MS)),
      );
    })
    .catch(() => undefined);
}
