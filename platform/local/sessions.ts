import { SESSIONS_PATH, sessionsToken } from '../../common/deployment/sessions-api.ts';
import { ask } from '../../common/system/http.ts';
import { GATEWAY_TIMEOUT_MS, gatherSessions, type GatewaySource } from '../sessions/gather.ts';
import type { SessionsView } from '../sessions/view.ts';
import { requireStatus, sendToOperator } from './commands/running.ts';
import { shardDirectory } from './shards/paths.ts';
import { readSecrets } from './stack/data-directory.ts';
import { pathsIn } from './stack/layout.ts';

/** A gateway on this machine, given its metrics port and the password of its MySQL account. */
export const localGateway = (name: string, port: number, password: string): GatewaySource => ({
  name,
  request: () => {
    const headers = { authorization: `Bearer ${sessionsToken(password)}` };
    const timeout = AbortSignal.timeout(GATEWAY_TIMEOUT_MS);
    return ask(port, { method: 'GET', path: SESSIONS_PATH, headers }, timeout);
  },
});

/**
 * Lists the sessions of the stack on a data directory.
 * @param only lists only this shard
 * @throws NotRunningError if no stack is running, or Problem if its supervisor does not respond
 */
export async function localSessions(dataDir: string, only?: number): Promise<SessionsView> {
  const { processes, shards } = await requireStatus(dataDir);
  const { service } = readSecrets(pathsIn(dataDir).secrets).mysql;
  return gatherSessions(
    {
      gateways: processes
        .filter(({ kind }) => kind === 'gateway')
        .map(({ name, port }) => localGateway(name, port, service)),
      shards: shards?.length ?? 1,
      sendToOperator: (shard, order) => sendToOperator(shardDirectory(dataDir, shard), order),
    },
    only,
  );
}
