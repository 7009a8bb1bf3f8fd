import { join } from 'node:path';
import { shardBasePort } from '../../common/config/sections/shards.ts';
import { builtInToken } from '../../common/security/api-token.ts';
import { openDashboard, type OpenDashboard } from '../../dashboard/server/open.ts';
import { ThisMachine } from '../../dashboard/server/platforms/local.ts';
import type { LoadData, ShardAccess } from '../../dashboard/server/test-load.ts';
import { localStack } from '../../platform/local/running-stack.ts';
import { shardDirectory } from '../../platform/local/shards/paths.ts';
import type { DashboardData, DashboardRequest } from '../../platform/local/stack/dashboard.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { baseOf, numbered, pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import { LOAD_WORKER } from './workers.ts';

interface LocalOptions {
  /** Default: a random key. */
  readonly key?: string;
  /** Asks the supervisor to partition or reconnect a process. */
  readonly cut: (request: DashboardRequest) => void;
}

/** Serves a dashboard for a local stack. */
export function openLocal(
  { dataDir, statusPort, dashboardPort, url, canCut, mode }: DashboardData,
  { key, cut }: LocalOptions,
): Promise<OpenDashboard> {
  const pathsOf = (shard: number) => pathsIn(shardDirectory(dataDir, shard));
  const portsOf = (shard: number) => portsFrom(shardBasePort(baseOf(statusPort), shard));
  const accessTo = (shard: number): ShardAccess => {
    const { operator, mysqlAdmin } = portsOf(shard);
    const members = numbered('mysql').map(({ name, index }) => [name, mysqlAdmin(index)]);
    return {
      operatorPort: operator,
      sqlPorts: Object.fromEntries(members),
      // Read on every access, because the password can be rotated while the dashboard runs.
      get sqlPassword() {
        return readSecrets(pathsOf(shard).secrets).mysql.operator;
      },
    };
  };
  // Unlike a spread, Object.assign onto this object keeps its sqlPassword getter.
  const load = (): LoadData =>
    Object.assign(accessTo(0), {
      program: LOAD_WORKER,
      urls: [url],
      token: builtInToken(readSecrets(pathsOf(0).secrets).cookie),
      patience: 1,
      directory: join(pathsOf(0).logs, 'page'),
    });
  return openDashboard({
    ...(mode === 'read-only' ? { mode } : { mode, load: load() }),
    port: dashboardPort,
    key,
    records: localStack(dataDir),
    platformFor: (edgeBroken) =>
      new ThisMachine({
        dataDir,
        edgeBroken,
        cut: canCut ? (part, isCut) => cut({ part, isCut }) : undefined,
      }),
    openShard: (shard) =>
      Promise.resolve({
        platform: new ThisMachine({ dataDir: shardDirectory(dataDir, shard) }),
        access: accessTo(shard),
      }),
  });
}
