import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { policyVariables } from '../../../../common/config/sections/backup.ts';
import { gatewayPort } from '../../../../common/config/sections/gateway.ts';
import { shardBasePort } from '../../../../common/config/sections/shards.ts';
import {
  passwordVariable,
  SETTINGS_VARIABLE,
} from '../../../../common/deployment/gateway-settings.ts';
import { BUILT_IN_VARIABLE } from '../../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../../common/errors/problem.ts';
import {
  keptAlive,
  requestSelfTest,
  signedVerdict,
  timedGet,
} from '../../../../common/health/self-test.ts';
import { endpointsText, membersText } from '../../../../common/mysql/members.ts';
import { LOOPBACK } from '../../../../common/names.ts';
import { CACHE_DIR, programPath, WORK_DIR } from '../../../../common/paths.ts';
import { memberDirectory } from '../../../../common/servers/mysql/files.ts';
import { servedFile } from '../../../../common/servers/nginx/certificate-store.ts';
import { MYSQL_PROGRAMS } from '../../../../common/servers/programs/installed.ts';
import {
  SYNC_PROXY_NODE_OPTIONS,
  SYNC_PROXY_PROGRAM,
} from '../../../../common/servers/sync-proxy/launch.ts';
import { builtInPaths } from '../../../../data/backup/built-in.ts';
import { withRestic } from '../../backup/restic.ts';
import { settingsFileIn } from '../../backup/settings-file.ts';
import { accessVariables, certificateDirectory } from '../../edge.ts';
import { gatewayAddress, gatewayMetricsEndpoints, interruptGateway } from '../../gateway.ts';
import { configureGateway, writeVariables } from '../../gateway/settings.ts';
import { generatedFiles } from '../../gateway/tls.ts';
import { gatewayVariables, reloadable } from '../../gateway/variables.ts';
import { membersForOperator, membersForWeb, redisSettings } from '../../links/addresses.ts';
import { publishRedisAddresses } from '../../redis/addresses.ts';
import { shardVariables } from '../../shards/config.ts';
import { shardDirectory } from '../../shards/paths.ts';
import type { HealthSpec, Launch, Patience, ProcessSpec } from '../../supervisor/spec.ts';
import { mysqlOf, outdatedMembers } from '../../upgrade/record.ts';
import { readSecrets, readSite } from '../data-directory.ts';
import {
  inherited,
  membersFrom,
  pathsIn,
  portsFrom,
  syncProxiesFrom,
  syncProxyAt,
  syncProxyName,
  type NumberedProcess,
} from '../layout.ts';
import { PATIENCE, type StackDependencies } from './dependencies.ts';

/** One of holdfast's own programs that serves HTTP. */
interface OwnProgram extends Pick<
  ProcessSpec,
  'name' | 'kind' | 'port' | 'stopTimeoutMs' | 'health'
> {
  readonly file: string;
  readonly env: Readonly<Record<string, string>>;
  /**
   * Additional variables that are computed at each start. Changing them does not trigger a restart.
   */
  readonly envAtStart?: () => OwnProgram['env'];
  readonly nodeOptions?: readonly string[];
  readonly patience?: Patience;
}

/**
 * Node options for a small heap. With V8's defaults, garbage accumulates and the operator uses 145
 * MB instead of 62 MB.
 */
export const SMALL = ['--max-semi-space-size=1', '--optimize-for-size'];

export const GATEWAY_NODE_OPTIONS: readonly string[] = ['--max-semi-space-size=4'];

function ownLaunch(
  file: string,
  env: OwnProgram['env'],
  nodeOptions: readonly string[] = [],
): Launch {
  const path = programPath(file);
  if (!existsSync(path))
    throw new Problem(`${path} is missing: reinstall holdfast.`, { code: 'PROGRAM_MISSING' });
  // The compile cache makes Node start a third of a second faster.
  const cache = { NODE_COMPILE_CACHE: join(CACHE_DIR, 'compiled') };
  const argv = [process.execPath, ...nodeOptions, path];
  return { argv, env: { ...cache, ...inherited(), HOST: LOOPBACK, ...env } };
}

export function ownSpec(dataDir: string, program: OwnProgram): ProcessSpec {
  const { file, env, envAtStart, nodeOptions = [], patience = PATIENCE, ...rest } = program;
  const launch = (): Launch => ownLaunch(file, { ...env, ...envAtStart?.() }, nodeOptions);
  const probe = { host: env['HOST'] ?? LOOPBACK, port: program.port, path: '/healthz' };
  return {
    ...rest,
    launch,
    revision: JSON.stringify(env),
    cwd: WORK_DIR,
    version: `Node ${process.versions.node}`,
    logFile: pathsIn(dataDir).log(program.name),
    ready: probe,
    alive: { ...probe, ...patience },
  };
}

/** The self-test of a Node.js program, which also delivers the verdict. */
const selfTestOn =
  (dataDir: string, port: number): HealthSpec['createTest'] =>
  (signal) => {
    const target = keptAlive({ host: LOOPBACK, port }, signal);
    return async (verdict) => {
      const password = (): string => readSecrets(pathsIn(dataDir).secrets).mysql.service;
      return requestSelfTest(target, verdict && signedVerdict(verdict, password()));
    };
  };

/** Tests a program that has no self-test. It yields the CPU, so a slow response is no fault. */
const respondsOn =
  (port: number): HealthSpec['createTest'] =>
  (signal) => {
    const target = { ...keptAlive({ host: LOOPBACK, port }, signal), path: '/healthz' };
    return () => timedGet(target).then(() => ({ canServe: true, ms: 0 }));
  };

/** The process spec for a program that needs the addresses and passwords of every shard. */
function specForAllShards(parts: StackDependencies, { env, ...program }: OwnProgram): ProcessSpec {
  const { dataDir, shards = 1 } = parts;
  return {
    ...ownSpec(dataDir, { ...program, env: { ...env, ...shardVariables(parts) } }),
    // `holdfast reload` restarts the process when `revision` changes. The additional shards'
    // passwords need not be in `revision`, because a password rotation already includes a restart
    // of this process.
    revision: JSON.stringify({ ...env, shards }),
  };
}

export function operatorSpec({ dataDir, config, secrets }: StackDependencies): ProcessSpec {
  const port = portsFrom(config.basePort).operator;
  const { databaseOnly, edge } = config.settings;
  const env = {
    NAME: 'operator',
    LOG_LEVEL: config.settings.logLevel,
    OPERATOR_PORT: String(port),
    MYSQL_MEMBERS: membersText(membersForOperator(config)),
    SYNC_PROXIES: endpointsText(syncProxiesFrom(config.basePort)),
    MYSQL_OPERATOR_PASSWORD: secrets.mysql.operator,
    MYSQL_REPLICATION_PASSWORD: secrets.mysql.replication,
    INITIALISED_MARK: pathsIn(dataDir).initializedMark,
    SITE_FILE: pathsIn(dataDir).site,
    GATEWAY_CA_FILE: generatedFiles(dataDir).ca,
    HISTORY_FILE: pathsIn(dataDir).history.operator,
    SHARD: String(config.shard?.number ?? 0),
    ...(config.settings.backup.enabled && { BACKUPS: 'on' }),
    WARM_UP_SECONDS: String(config.settings.mysql.warmUpSeconds),
    GATEWAY_METRICS: endpointsText(
      gatewayMetricsEndpoints(config.shard?.installation ?? config.settings),
    ),
    ...(!databaseOnly &&
      edge.tls.certificate !== '' && {
        HTTPS_CERTIFICATE_FILE: servedFile(certificateDirectory(dataDir)),
      }),
  };
  return ownSpec(dataDir, {
    name: 'operator',
    kind: 'operator',
    port,
    file: 'operator/main.ts',
    env,
    envAtStart: () => ({ OUTDATED_MEMBERS: outdatedMembers(dataDir).join() }),
    nodeOptions: [...SMALL, '--max-old-space-size=144'],
    patience: { ...PATIENCE, everyMs: 1000 },
    stopTimeoutMs: 10_000,
  });
}

export function syncProxySpec(
  { dataDir, config }: StackDependencies,
  member: NumberedProcess,
): ProcessSpec {
  const { host, port } = syncProxyAt(config.basePort, member.index);
  const env = {
    HOST: host,
    SYNC_PROXY_PORT: String(port),
    SYNC_PROXY_STATE_FILE: join(dataDir, `${member.name}-failed-syncs.json`),
    MYSQL_MEMBER: member.name,
    MYSQL_MEMBERS: membersText(membersForOperator(config)),
    MYSQL_DATA_DIRECTORY: memberDirectory(pathsIn(dataDir).process(member.name)).data,
  };
  return ownSpec(dataDir, {
    name: syncProxyName(member.name),
    kind: 'sync',
    port,
    file: SYNC_PROXY_PROGRAM,
    env,
    nodeOptions: SYNC_PROXY_NODE_OPTIONS,
    // The operator notices a frozen proxy sooner, and bypasses it.
    patience: { ...PATIENCE, everyMs: 2000 },
    stopTimeoutMs: 2000,
  });
}

export function backupSpec(parts: StackDependencies): ProcessSpec {
  const { dataDir, config, secrets, backupPassword = '' } = parts;
  const { backupRepository } = config;
  const { backup } = pathsIn(dataDir);
  const directory = backupRepository === undefined ? builtInPaths(backup).directory : backup;
  const port = portsFrom(config.basePort).backup;
  const env = {
    BACKUP_PORT: String(port),
    MYSQL_MEMBERS: membersText(membersFrom(config.basePort)),
    MYSQL_SERVICE_PASSWORD: secrets.mysql.service,
    MYSQL_REPLICATION_PASSWORD: secrets.mysql.replication,
    [BUILT_IN_VARIABLE]:
      backupRepository === undefined ? `${config.settings.backup.builtInMiB}` : '',
    BACKUP_REPOSITORY: backupRepository ?? '',
    BACKUP_PASSWORD: backupPassword,
    BACKUP_UPLOAD_SECONDS: String(config.settings.backup.uploadSeconds),
    BACKUP_CLONE_MIB_PER_SECOND: String(config.settings.backup.cloneMiBPerSecond),
    ...policyVariables(config.settings),
    BACKUP_SETTINGS_FILE: settingsFileIn(dataDir),
    BACKUP_FOLDER: backup,
    ...(parts.upgrade && { [MYSQL_PROGRAMS]: JSON.stringify(mysqlOf(parts)) }),
  };
  const spec = ownSpec(dataDir, {
    name: 'backup',
    kind: 'backup',
    port,
    file: 'data/backup/main.ts',
    env,
    nodeOptions: SMALL,
    // Leaves the backup process time to upload its last binary log events.
    stopTimeoutMs: 15_000,
    patience: { silentMs: 10_000, busyMs: 60_000, everyMs: 2000 },
    health: { createTest: respondsOn(port), files: [join(directory, 'archive')] },
  });
  return withRestic(spec);
}

export const followerSpec = (dataDir: string, port: number): ProcessSpec =>
  ownSpec(dataDir, {
    name: 'follower',
    kind: 'follower',
    port,
    file: 'platform/local/follower-process.ts',
    env: { FOLLOWER_DATA: dataDir, FOLLOWER_PORT: String(port) },
    stopTimeoutMs: 2000,
    patience: { silentMs: 30_000, busyMs: 120_000 },
  });

export function webSpec(parts: StackDependencies, index: number): ProcessSpec {
  const { config, secrets, dataDir } = parts;
  const ports = portsFrom(config.basePort);
  const name = `web-${index}`;
  const port = ports.web(index);
  const env = {
    NAME: name,
    PORT: String(port),
    METRICS_PORT: String(ports.webMetrics(index)),
    MYSQL_MEMBERS: membersText(membersForWeb(config, index)),
    MYSQL_SERVICE_PASSWORD: secrets.mysql.service,
    LOG_LEVEL: config.settings.logLevel,
    CACHE: config.cacheLayer,
    CACHE_MEMORY_MB: String(config.settings.web.cacheMemoryMB),
    ...redisSettings(config, index, dataDir),
    REDIS_PASSWORD: secrets.redis.servicePassword,
    COOKIE_SECRET: secrets.cookie,
    ...accessVariables(config.settings),
  };
  return specForAllShards(parts, {
    name,
    kind: 'web',
    port,
    file: 'service/main.ts',
    patience: { ...PATIENCE, everyMs: 1000 },
    env,
    health: {
      createTest: selfTestOn(dataDir, port),
      files: [pathsIn(dataDir).redisAddresses(false)],
      restoreFiles: () => publishRedisAddresses(config, dataDir),
    },
    stopTimeoutMs: 12_000,
  });
}

export function gatewaySpec(parts: StackDependencies, index: number): ProcessSpec {
  const { config, dataDir, shards = 1 } = parts;
  const name = `gateway-${index}`;
  const directory = pathsIn(dataDir).process(name);
  const port = portsFrom(config.basePort).gatewayMetrics(index);
  const env = {
    GATEWAY_INDEX: String(index),
    SITE: JSON.stringify({ id: readSite(dataDir).id }),
    GATEWAY_CA_FILE: generatedFiles(dataDir).ca,
    GATEWAY_PORT: String(gatewayPort(config.settings, 'port')),
    GATEWAY_READ_PORT: String(gatewayPort(config.settings, 'readPort')),
    GATEWAY_SHARES_PORTS: 'yes',
    METRICS_PORT: String(port),
    MYSQL_MEMBERS: membersText(membersFrom(config.basePort)),
    [SETTINGS_VARIABLE]: directory,
  };
  const spec = ownSpec(dataDir, {
    name,
    kind: 'gateway',
    port,
    file: 'gateway/main.ts',
    env,
    nodeOptions: GATEWAY_NODE_OPTIONS,
    stopTimeoutMs: 12_000,
  });
  return {
    ...spec,
    // `holdfast reload` updates the gateway when `revision` changes. `revision` omits `env`,
    // because those variables cannot change while the stack runs.
    revision: JSON.stringify({ ...reloadable(parts), shards }),
    launch: (signal) => {
      writeVariables(directory, gatewayVariables(parts), 'remove');
      return spec.launch(signal);
    },
    reload: () => configureGateway({ name, port, directory }, () => gatewayVariables(parts)),
    askToStop: interruptGateway,
    health: {
      createTest: selfTestOn(dataDir, port),
      files: [join(directory, passwordVariable(0))],
      restoreFiles: () => writeVariables(directory, gatewayVariables(parts), 'keep'),
    },
  };
}

/** The one-shot program that creates the gateway's stored procedures on a shard. */
export const gatewayInstallLaunch = (
  { dataDir, config }: StackDependencies,
  shard: number,
): Launch =>
  ownLaunch('gateway/procedures/install-process.ts', {
    MYSQL_MEMBERS: membersText(membersFrom(shardBasePort(config.basePort, shard))),
    MYSQL_OPERATOR_PASSWORD: readSecrets(pathsIn(shardDirectory(dataDir, shard)).secrets).mysql
      .operator,
  });

/** The variables for a program that connects to one shard, with the current password. */
function accessTo({ dataDir, config }: StackDependencies, shard: number): OwnProgram['env'] {
  const { mysql } = readSecrets(pathsIn(shardDirectory(dataDir, shard)).secrets);
  return {
    MYSQL_MEMBERS: membersText(membersFrom(shardBasePort(config.basePort, shard))),
    MYSQL_SERVICE_PASSWORD: mysql.service,
    MYSQL_MIGRATION_PASSWORD: mysql.migration,
    LOG_LEVEL: config.settings.logLevel,
  };
}

/** The program that migrates a cluster's schema and initializes it as the given shard. */
export const shardMigrationLaunch = (parts: StackDependencies, shard: number): Launch =>
  ownLaunch('service/migrate.ts', { ...accessTo(parts, shard), SHARD: String(shard) });

/** The program that makes the API start writing to all shards. */
export const growLaunch = (parts: StackDependencies): Launch =>
  ownLaunch('service/shards/grow-process.ts', { ...accessTo(parts, 0), ...shardVariables(parts) });

/**
 * The one-shot programs that prepare the database at each start, keyed by a description for
 * messages.
 */
export function setupLaunches(parts: StackDependencies): Readonly<Record<string, Launch>> {
  const { settings } = parts.config;
  return {
    ...(!settings.databaseOnly && {
      'the schema migrations': ownLaunch('service/migrate.ts', accessTo(parts, 0)),
    }),
    ...(gatewayAddress(settings) && {
      "installing the gateway's procedures": gatewayInstallLaunch(parts, 0),
    }),
    'loading the time zones': ownLaunch(
      'common/servers/mysql/time-zones/time-zones-process.ts',
      accessTo(parts, 0),
    ),
  };
}
