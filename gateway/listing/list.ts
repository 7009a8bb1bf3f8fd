import { setImmediate as nextTurn } from 'node:timers/promises';
import { unlessAborted } from '../../common/mysql-client/async.ts';
import type { Credential } from '../login/credentials.ts';
import type { Connector } from '../session/connection/connector.ts';
import type { GatewaySession } from '../session/session.ts';
import { describeSession } from './describe.ts';

/** How long a listing runs before it lets the sessions' commands run. */
const TURN_MS = 2;
/** How long a listing waits for the checks of all passwords, since a primary may be frozen. */
const PASSWORDS_MS = 1500;

/** Finds out which of the sessions' passwords are refused now. Omits those that it cannot check. */
async function checkPasswords(
  sessions: readonly GatewaySession[],
): Promise<ReadonlyMap<Credential | undefined, boolean | undefined>> {
  const connectors = new Map<Credential | undefined, Connector>();
  for (const session of sessions) {
    const { connector } = session.observe() ?? {};
    if (connector !== undefined) connectors.set(connector.credential, connector);
  }
  const refused = new Map<Credential | undefined, boolean | undefined>();
  const timeout = AbortSignal.timeout(PASSWORDS_MS);
  // One query at a time on each shard, which leaves the gateway's small pool to its other work.
  const byShard = Map.groupBy(connectors, ([, { context }]) => context);
  const checks = byShard.values().map(async (own) => {
    for (const [credential, connector] of own)
      if (!timeout.aborted) refused.set(credential, await connector.isPasswordRefused());
  });
  await unlessAborted(Promise.all(checks), timeout).catch(() => undefined);
  return refused;
}

/** Lists the sessions as the JSON of `GatewaySessions`, in short turns of the event loop. */
export async function listSessions(sessions: readonly GatewaySession[]): Promise<string> {
  const refused = await checkPasswords(sessions);
  const described: string[] = [];
  let turnEndsAt = 0;
  for (const session of sessions) {
    if (performance.now() > turnEndsAt) {
      await nextTurn();
      turnEndsAt = performance.now() + TURN_MS;
    }
    const observed = session.observe();
    if (observed === undefined) continue;
    const isRefused = refused.get(observed.connector.credential);
    described.push(JSON.stringify(describeSession(observed, isRefused)));
  }
  return `{"sessions":[${described.join()}]}`;
}
