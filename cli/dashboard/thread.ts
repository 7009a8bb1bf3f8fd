import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { builtInToken } from '../../common/security/api-token.ts';
import { shardBasePort } from '../../config/sections/shards.ts';
import { openDashboard } from '../../dashboard/server/open.ts';
import type { ShardAccess } from '../../dashboard/server/proof.ts';
import { ThisMachine } from '../../dashboard/server/this-machine.ts';
import { shardDirectory, storedShards } from '../../platform/local/shards/paths.ts';
import type { DashboardData, DashboardRequest } from '../../platform/local/stack/dashboard.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { baseOf, numbered, pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import { LOAD_WORKER } from './workers.ts';

/* Serves the dashboard of a local stack. Runs as a worker thread of the supervisor. */

const { dataDir, statusPort, dashboardPort, url, canCut } = workerData as DashboardData;
const pathsOf = (shard: number) => pathsIn(shardDirectory(dataDir, shard));
const portsOf = (shard: number) => portsFrom(shardBasePort(baseOf(statusPort), shard));

function accessTo(shard: number): ShardAccess {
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
}

const placeOf = (shard: number) => ({
  statusPort: portsOf(shard).supervisor,
  operatorPort: portsOf(shard).operator,
  logOf: pathsOf(shard).log,
});

/**
 * Connects the dashboard to shard 1 or above. These shards run no nginx and cannot simulate network
 * partitions, so the callbacks for both do nothing.
 */
const openShard = (shard: number) => ({
  platform: new ThisMachine({
    ...placeOf(shard),
    shard,
    canCut: false,
    cut: () => undefined,
    edgeBroken: () => undefined,
  }),
  access: accessTo(shard),
});

await openDashboard(
  dashboardPort,
  // Unlike a spread, Object.assign onto this object keeps its sqlPassword getter.
  Object.assign(accessTo(0), {
    program: LOAD_WORKER,
    urls: [url],
    token: builtInToken(readSecrets(pathsOf(0).secrets).cookie),
    patience: 1,
    directory: join(pathsOf(0).logs, 'page'),
  }),
  (edgeBroken) =>
    new ThisMachine({
      ...placeOf(0),
      canCut,
      edgeBroken,
      cut: (part, isCut) => parentPort?.postMessage({ part, isCut } satisfies DashboardRequest, []),
    }),
  {
    count: () => Promise.resolve(storedShards(dataDir)),
    open: (shard) => Promise.resolve(openShard(shard)),
  },
);
parentPort?.postMessage('open', []);
