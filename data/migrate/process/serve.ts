import { once } from 'node:events';
import { LOOPBACK } from '../../../common/names.ts';
import { jsonRoute, statusServer } from '../../../common/system/status-server.ts';
import { print } from '../../../common/terminal/command.ts';
import { runFollower } from '../follower.ts';
import { clusterServer, type Server } from '../server.ts';
import type { Assignment, MigrationStatus } from '../state.ts';

/**
 * The main function of the follower process, which is safe to kill at any time.
 * @param port a loopback port that responds to every HTTP request with the latest status
 */
export async function serveFollower(
  assignment: Assignment,
  primary: Server['access'],
  port: number,
): Promise<void> {
  let status: MigrationStatus | undefined;
  const server = statusServer({ '/status': jsonRoute(() => status ?? null) });
  await once(server.listen(port, LOOPBACK), 'listening');
  await runFollower({
    assignment,
    cluster: clusterServer(primary),
    onStatus: (next) => (status = next),
    log: (text) => print(`${new Date().toISOString()} follower: ${text}`),
    signal: new AbortController().signal,
  });
}
