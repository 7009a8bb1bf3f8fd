import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { operatorToken } from '../../common/deployment/operator-api.ts';
import { Problem } from '../../common/errors/problem.ts';
import { LOOPBACK } from '../../common/names.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { requestBackup } from '../../data/backup/commands/now.ts';
import type { Installation, Unit } from '../maintenance/installation.ts';
import { sendToOperator } from './commands/running.ts';
import { localDatabases } from './databases/adapter.ts';
import { pauseMember } from './mysql/pause.ts';
import { askRedis } from './redis/client.ts';
import { storedShards } from './shards/paths.ts';
import { readSecrets, storedSecrets, type Secrets } from './stack/data-directory.ts';
import { jsonStore, loginFile } from './stack/file-store.ts';
import type { Host } from './stack/host.ts';
import { pathsIn, portsFrom } from './stack/layout.ts';
import { localTiers } from './stack/scale.ts';
import { stackSpecs } from './stack/specs.ts';
import { localReleases } from './upgrade/releases.ts';

const REDIS_MS = 10_000;
const RESTART_MS = 60_000;
/** The time that nginx needs to notice that a restarted Koa process is back. */
const SETTLE_MS = 1000;
/** The processes of shard 0 that connect to every shard. */
const SHARED = ['gateway', 'web'];

const secretsOf = ({ dataDir }: Host): Secrets => readSecrets(pathsIn(dataDir).secrets);

const processesOf = ({ supervisor }: Host, kinds: readonly string[]) =>
  kinds.flatMap((kind) => supervisor.processes.filter((process) => process.kind === kind));

/**
 * The maintenance reconciler's adapter for one shard of the local stack that this process
 * supervises.
 */
export function localInstallation(root: Host, shard = 0): Installation {
  const host = shard === 0 ? root : root.shard(shard);
  if (host === undefined) throw new Error(`Shard ${shard} has not started.`);
  return {
    async observe() {
      const status = await host.status();
      const shared = shard === 0 ? [] : processesOf(root, SHARED);
      return { ...status, processes: [...status.processes, ...shared] };
    },
    shardCount: async () => storedShards(root.dataDir),
    shard: (other) => localInstallation(root, other),
    secrets: jsonStore(pathsIn(host.dataDir).secrets, storedSecrets),
    migration: loginFile(root.dataDir),
    sendToOperator: (order) => sendToOperator(host.dataDir, order),
    sql: (statement, timeoutMs) => asRoot(host, statement, timeoutMs),
    async redis(kind, commands) {
      const request = { commands, password: secretsOf(host).redis.password, timeoutMs: REDIS_MS };
      for (const { name, port } of processesOf(host, [kind]))
        await askRedis({ host: LOOPBACK, port }, request).catch((cause: Error) => {
          throw new Error(`A command to ${name} failed: ${cause.message}`, { cause });
        });
    },
    clients: async () =>
      [...processesOf(root, SHARED), ...processesOf(host, ['operator', 'backup'])].map(
        ({ name, kind }) => ({ name, kind }),
      ),
    restart: (client) => restart(SHARED.includes(client.kind) ? root : host, client),
    pauseMember: (member) => pauseMember(host, member),
    backUp: () =>
      requestBackup(
        portsFrom(host.parts().config.basePort).backup,
        operatorToken(secretsOf(host).mysql.replication),
      ),
    tiers: localTiers(root, () => localInstallation(root)),
    shards: root.shards,
    databases: localDatabases(root.dataDir, shard),
    releases: localReleases(host),
  };
}

async function asRoot(host: Host, sql: string, timeout: number): Promise<readonly string[]> {
  const primary = (await host.status()).operator?.primary ?? undefined;
  if (primary === undefined) throw new Problem('There is no primary.', { code: 'NO_PRIMARY' });
  const connection = await createConnection({
    socketPath: memberDirectory(pathsIn(host.dataDir).process(primary)).socket,
    user: 'root',
    password: secretsOf(host).mysql.root,
    jsonStrings: true,
  });
  try {
    await connection.query({ sql: 'SET ROLE ALL', timeout });
    const [rows] = await connection.query<RowDataPacket[]>({ sql, timeout });
    return Array.isArray(rows) ? rows.map((row) => String(Object.values(row)[0])) : [];
  } finally {
    connection.destroy();
  }
}

async function restart({ supervisor, parts, signal }: Host, { name }: Unit): Promise<void> {
  // Also search the currently supervised processes. After a failed `holdfast reload`, a process may
  // be running although the settings do not define it.
  const spec = [...stackSpecs(parts()), ...supervisor.specs].find((one) => one.name === name);
  if (spec === undefined) return;
  const wasDown = supervisor.processes.some((one) => one.name === name && one.pid === null);
  await supervisor.replace(spec);
  // The backup process may lack restic, which must not hold up an operation.
  if (spec.kind === 'backup' && wasDown) return;
  await until(
    { what: `Restarting ${name}`, timeoutMs: RESTART_MS, signal },
    () => supervisor.processes.find((one) => one.name === name && one.state === 'running') ?? null,
  );
  if (spec.kind === 'web') await sleep(SETTLE_MS, undefined, { signal });
}
