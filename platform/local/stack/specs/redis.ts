import { type Endpoint } from '../../../../common/mysql/members.ts';
import { LOOPBACK } from '../../../../common/names.ts';
import { redisProblem, sentinelProblem } from '../../../../common/servers/redis/self-test.ts';
import { currentMaster } from '../../redis/client.ts';
import { correctRole, redisSelfTest, type RedisTest } from '../../redis/health.ts';
import { prepareRedis, prepareSentinel } from '../../redis/start.ts';
import type { HealthSpec, Launch, ProcessSpec } from '../../supervisor/spec.ts';
import type { LocalConfig } from '../config.ts';
import { readSecrets } from '../data-directory.ts';
import { inherited, numbered, pathsIn, portsFrom } from '../layout.ts';
import { apiPrograms, type StackDependencies } from './dependencies.ts';

/** The spec fields that all Redis servers and Sentinels share. */
function redisBase(
  parts: StackDependencies,
  name: string,
  port: number,
): Omit<ProcessSpec, 'kind' | 'launch'> {
  const { dataDir } = parts;
  return {
    name,
    port,
    cwd: dataDir,
    version: `Redis ${apiPrograms(parts).redisServer.version}`,
    logFile: pathsIn(dataDir).log(name),
    stopTimeoutMs: 5000,
    ready: { port },
  };
}

const currentPassword = ({ dataDir }: StackDependencies): string =>
  readSecrets(pathsIn(dataDir).secrets).redis.password;

const healthOf = (
  parts: StackDependencies,
  self: Named,
  test: Pick<RedisTest, 'section' | 'problemIn'>,
): HealthSpec => ({
  createTest: (signal) =>
    redisSelfTest({ ...test, endpoint: self, password: () => currentPassword(parts) }, signal),
  files: [pathsIn(parts.dataDir).process(self.name)],
});

type Named = Endpoint & { readonly name: string };

export const endpointsOf = (
  kind: 'redis' | 'sentinel',
  { basePort, counts }: LocalConfig,
): readonly Named[] =>
  numbered(kind, counts).map(({ name, index }) => ({
    name,
    host: LOOPBACK,
    port: portsFrom(basePort)[kind](index),
  }));

export function redisSpec(parts: StackDependencies, self: Named): ProcessSpec {
  const { dataDir, config, secrets } = parts;
  const { redisServer } = apiPrograms(parts);
  const [firstMaster = self] = endpointsOf('redis', config);
  // Without Sentinels, each server is an independent master.
  const roles =
    config.cacheLayer === 'sentinel'
      ? { sentinels: endpointsOf('sentinel', config), firstMaster }
      : { sentinels: [], firstMaster: self };
  const directory = pathsIn(dataDir).process(self.name);
  const settings = { ...secrets.redis, maxMemoryMiB: config.settings.redis.maxMemoryMiB };
  const start = { redisServer, directory, self, settings, ...roles };
  const env = { ...inherited(), ...redisServer.env };
  const launch = async (): Promise<Launch> => ({ argv: await prepareRedis(start), env });
  return {
    ...redisBase(parts, self.name, self.port),
    kind: 'redis',
    launch,
    revision: JSON.stringify(settings),
    health: {
      ...healthOf(parts, self, {
        section: 'replication',
        problemIn: (info) => (roles.sentinels.length === 0 ? undefined : redisProblem(info)),
      }),
      repair: () => correctRole(self, roles.sentinels, currentPassword(parts)),
    },
  };
}

export function sentinelSpec(parts: StackDependencies, self: Named): ProcessSpec {
  const { dataDir, config, secrets } = parts;
  const { redisServer } = apiPrograms(parts);
  const servers = endpointsOf('redis', config);
  const others = endpointsOf('sentinel', config).filter(({ name }) => name !== self.name);
  const directory = pathsIn(dataDir).process(self.name);
  const env = { ...inherited(), ...redisServer.env };
  const launch = async (): Promise<Launch> => {
    // A Sentinel that joins a running group must monitor the master of that group.
    const master = (await currentMaster(others, secrets.redis.password)) ?? servers[0] ?? self;
    const replicas = servers.filter(({ port }) => port !== master.port);
    const settings = { ...self, ...secrets.redis, master, replicas, others };
    return { argv: prepareSentinel({ redisServer, directory, settings }), env };
  };
  const health = healthOf(parts, self, { section: 'sentinel', problemIn: sentinelProblem });
  return { ...redisBase(parts, self.name, self.port), kind: 'sentinel', launch, health };
}
