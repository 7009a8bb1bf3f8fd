import { setImmediate as nextTurn } from 'node:timers/promises';
import { unlessAborted } from '../../common/mysql-client/async.ts';
import type { Credential } from '../login/credentials.ts';
import type { Connector } from '../session/connection/connector.ts';
import type { GatewaySession } from '../session/session.ts';
import { describeSession, type PasswordState } from './describe.ts';

/** How long a listing runs before it lets the sessions' commands run. */
const TURN_MS = 2;
/** How long a listing waits for the checks of all passwords, since a primary may be frozen. */
const PASSWORDS_MS = 1500;

async function stateOf(connector: Connector): Promise<PasswordState> {
  const isRefused = await connector.isPasswordRefused();
  if (isRefused !== false) return isRefused === true ? 'refused' : 'unknown';
  return (await connector.credential?.mayBeOld()) === false ? 'valid' : 'old';
}

/** Finds out which of the sessions' passwords are refused now. Omits those that it cannot check. */
async function checkPasswords(
  sessions: readonly GatewaySession[],
): Promise<ReadonlyMap<Credential | undefined, PasswordState>> {
  const connectors = new Map<Credential | undefined, Connector>();
  for (const session of sessions) {
    const { connector } = session.observe() ?? {};
    if (connector !== undefined) connectors.set(connector.credential, connector);
  }
  const states = new Map<Credential | undefined, PasswordState>();
  const timeout = AbortSignal.timeout(PASSWORDS_MS);
  // One query at a time on each shard, which leaves the gateway's small pool to its other work.
  const byShard = Map.groupBy(connectors, ([, { context }]) => context);
  const checks = byShard.values().map(async (own) => {
    for (const [credential, connector] of own)
      if (!timeout.aborted) states.set(credential, await stateOf(connector));
  });
  await unlessAborted(Promise.all(checks), timeout).catch(() => undefined);
  return states;
}

/** Lists the sessions as the JSON of `GatewaySessions`, in short turns of the event loop. */
export async function listSessions(sessions: readonly GatewaySession[]): Promise<string> {
  const states = await checkPasswords(sessions);
  const described: string[] = [];
  let turnEndsAt = 0;
  for (const session of sessions) {
    if (performance.now() > turnEndsAt) {
      await nextTurn();
      turnEndsAt = performance.now() + TURN_MS;
    }
    const observed = session.observe();
    if (observed === undefined) continue;
    const password = states.get(observed.connector.credential) ?? 'unknown';
    described.push(JSON.stringify(describeSession(observed, password)));
  }
  return `{"sessions":[${described.join()}]}`;
}
